#pragma once

// `ovid call`: sends one request to an agent and prints the reply.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_call(const OperatorOptions& options);

}  // namespace ovid::app
