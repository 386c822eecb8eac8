#pragma once

// `ovid upgrade`: raises the level of a running service once all its boxes support that.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_upgrade(const OperatorOptions& options);

}  // namespace ovid::app
