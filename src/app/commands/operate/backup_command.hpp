#pragma once

// `ovid backup`: downloads the state of a running agent into a file.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_backup(const OperatorOptions& options);

}  // namespace ovid::app
