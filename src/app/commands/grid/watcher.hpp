#pragma once
// `ovid grid --watch`: replaces the grid whenever its files have changed and still load. This
// process never loads the code, so it outlives any error in it.

#include "app/commands/grid/grid_command.hpp"

namespace ovid::app {

/// Runs until SIGTERM or SIGINT, or until the user leaves the grid. Returns the exit status.
int watch_grid(const GridOptions& options);

}  // namespace ovid::app
