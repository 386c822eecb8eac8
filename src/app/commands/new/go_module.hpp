#pragma once

// Finds the module `ovid` of a Go project, by the `replace` directive in its go.mod.

#include <filesystem>

#include "app/commands/new/update_plan.hpp"

namespace ovid::app {

/// Plans to create or renew the module, if the directory is that module or a project that uses it.
void plan_go_module(const std::filesystem::path& project, UpdatePlan& plan);

}  // namespace ovid::app
