#include "app/commands/new/go_module.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "app/commands/new/library_copy.hpp"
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

}  // namespace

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

}  // namespace ovid::app
