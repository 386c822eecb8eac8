#include "app/commands/new/project_library.hpp"

#include "app/commands/new/go_module.hpp"
#include "app/commands/new/library_copy.hpp"
#include "app/commands/new/npm_package.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"

namespace ovid::app {
namespace {

UpdatePlan plan_library(const std::filesystem::path& project) {
  UpdatePlan plan;
  plan_inline_copy(project, plan);
  plan_go_module(project, plan);
  plan_npm_package(project, plan);
  return plan;
}

}  // namespace

std::size_t install_library(const std::filesystem::path& project) {
  const UpdatePlan plan = plan_library(project);
  for (const FileChange& change : plan.changes) apply_change(change);
  return plan.changes.size();
}

void update_library(const std::filesystem::path& project) {
  if (std::error_code ignored; !is_directory(project / ".", ignored))
    refuse_update(project, "is not a directory; expected that of a project");
  const UpdatePlan plan = plan_library(project);
  if (!plan.has_library && !plan.advice.empty())
    throw base::CannotStart(base::on_one_line("nothing to renew: " + plan.advice.front()));
  if (!plan.has_library)
    refuse_update(project.empty() ? "this directory" : project,
                  "has no copy of the Go or JavaScript library; expected a go.mod with `replace "
                  "ovid => ./third_party/ovid`, or a package.json with the dependency "
                  "\"ovid-agents\": \"file:ovid-agents.tgz\" (projects in Python and C++ use the "
                  "installed Ovid)");
  for (const FileChange& change : plan.changes) print_result(apply_change(change));
  print_result(plan.changes.empty()
                   ? "the library is up to date\n"
                   : "the library is now up to date; build and test the project\n");
  for (const std::string& step : plan.advice) print_result(base::on_one_line(step) + "\n");
}

}  // namespace ovid::app
