#pragma once

// `ovid restore`: replaces the state of one or several agents in a running service.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_restore(const OperatorOptions& options);

}  // namespace ovid::app
