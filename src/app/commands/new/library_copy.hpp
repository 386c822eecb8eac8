#pragma once

// A copy of a library's source files. A manifest beside them has the path and the hash of each file
// as Ovid wrote it, by which an update tells the library from the user's own files, and notices
// edits.

#include <filesystem>

#include "app/commands/new/update_plan.hpp"

namespace ovid::app {

/// Returns whether Ovid has written the Go module into this directory.
bool is_module_copy(const std::filesystem::path& directory);
/// Plans to create or renew the Go module in this directory.
void plan_module_copy(const std::filesystem::path& directory, UpdatePlan& plan);

/// Plans to renew a library that is among the project's own sources, as ovid/*.go or ovid.mjs.
/// Projects that were created before 0.7.0 have that layout.
void plan_inline_copy(const std::filesystem::path& project, UpdatePlan& plan);

}  // namespace ovid::app
