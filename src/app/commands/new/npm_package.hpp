#pragma once

// The package ovid-agents in a JavaScript project, which depends on its archive. npm would restore
// the former package from its cache while a lock file has the former hash, so the archive, the lock
// files and the installed files are renewed together. That needs neither npm nor a network.

#include <filesystem>

#include "app/commands/new/update_plan.hpp"

namespace ovid::app {

/// Plans to create or renew the package, if the project's package.json depends on it.
void plan_npm_package(const std::filesystem::path& project, UpdatePlan& plan);

}  // namespace ovid::app
