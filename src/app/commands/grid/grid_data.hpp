#pragma once
// The data directories of the boxes that `ovid grid` runs.

#include <filesystem>
#include <string>
#include <vector>

#include "app/commands/grid/grid_command.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// Returns the value that `--data` has for the boxes.
std::filesystem::path data_root_of(const GridOptions& options);

/// Deletes the stores of this service's boxes below `root`, also those of former boxes, and returns
/// their directories. It leaves anything else. Throws base::CannotStart, and has deleted nothing,
/// if one of them is in use; throws std::system_error if a file cannot be deleted.
std::vector<std::string> delete_box_data(const std::filesystem::path& root,
                                         const config::Configuration& service);

}  // namespace ovid::app
