#pragma once

// `ovid status`: shows the health of a running service, or probes one of its boxes.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_status(const OperatorOptions& options);

}  // namespace ovid::app
