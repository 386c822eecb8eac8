#pragma once
// Finds the commands of `[deploy] setup` that only install dependencies, so that a host can take
// their result from an earlier release. Whatever is not understood runs in every release.

#include <set>
#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

struct SetupPlan {
  /// These leading commands install the dependencies. There may be none.
  std::string install{};
  std::set<std::string> inputs{};        ///< `install` reads no other file of the release.
  std::set<std::string> outputs{};       ///< Patterns of find for the paths that it writes to.
  std::set<std::string> interpreters{};  ///< Its result also depends on these programs.
  std::string rest{};                    ///< The commands that follow, in a shell of their own.
};

SetupPlan plan_setup(const std::string& setup, const DeployedFiles& release);

}  // namespace ovid::app
