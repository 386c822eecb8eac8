#include "app/commands/new/project_library.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include <fmt/format.h>

#include "app/commands/new/library_copy.hpp"
#include "app/commands/new/npm_package.hpp"
#include "app/commands/new/update_plan.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

/// Returns the directory or the module path that replaces `ovid`, or else an empty string. Only a
/// `replace` directive has an arrow, whether it stands alone or in a block.
std::string replacement_in(const std::string& go_mod) {
  std::istringstream lines(as_utf8(go_mod));
  for (std::string line; std::getline(lines, line);) {
    const std::vector<std::string> words = go_mod_words(line);
    const auto arrow = std::ranges::find(words, "=>");
    if (words.end() - arrow > 1 && words[words[0] == "replace" ? 1 : 0] == "ovid") return arrow[1];
  }
  return {};
}

/// Plans to create or renew the module, if the directory is that module or a project that uses it.
void plan_go_module(const std::filesystem::path& project, UpdatePlan& plan) {
  if (is_module_copy(project)) return plan_module_copy(project, plan);
  const std::string target = replacement_in(contents_if_present(project / "go.mod").value_or(""));
  if (target.empty()) return;
  const std::filesystem::path module = project / target.substr(target.starts_with("./") ? 2 : 0);
  if (!target.starts_with('.') && !target.starts_with('/')) {
    plan.advice.push_back(fmt::format(
        "go.mod takes the library from {}; name a newer version there, and run `go mod tidy`",
        target));
  } else if (exists(module) && !is_empty(module) && !is_module_copy(module)) {
    plan.advice.push_back(
        fmt::format("go.mod takes the library from {}, which `ovid new` has not written; update "
                    "that yourself, or name a new directory in go.mod and run this again",
                    target));
  } else {
    plan_module_copy(module, plan);
    if (exists(project / "vendor/ovid"))
      plan.advice.emplace_back("run `go mod vendor`, because builds use the copy in vendor/");
  }
}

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
