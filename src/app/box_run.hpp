#pragma once

// Runs the box of a service file or of a JSON configuration in a real process.

#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// Runs `ovid run`, and returns the exit status.
int run_box(const NodeOptions& options);

}  // namespace ovid::app
