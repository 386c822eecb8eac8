#pragma once

// `ovid purge`: removes deleted data from the disks of all boxes.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_purge(const OperatorOptions& options);

}  // namespace ovid::app
