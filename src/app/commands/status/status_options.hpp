#pragma once

// The command line of `ovid status`.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

void declare_status(CLI::App& command, OperatorOptions& options);

}  // namespace ovid::app
