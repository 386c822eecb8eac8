#pragma once

// `ovid apply`: changes a running service to match its file.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_apply(const OperatorOptions& options);

}  // namespace ovid::app
