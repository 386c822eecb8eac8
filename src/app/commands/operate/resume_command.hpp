#pragma once

// `ovid resume`: lets a restored application run.

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

int run_resume(const OperatorOptions& options);

}  // namespace ovid::app
