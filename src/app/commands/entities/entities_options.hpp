#pragma once

// The command line of `ovid entities`.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

void declare_entities(CLI::App& command, OperatorOptions& options);

}  // namespace ovid::app
