#pragma once

// The actions of `ovid entities` that resolve parked events, tasks, sends and timers.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// Runs `retry`, `refuse` or `drop`. Returns the exit status, or throws base::CannotStart.
int resolve_work(const OperatorOptions& options);

}  // namespace ovid::app
