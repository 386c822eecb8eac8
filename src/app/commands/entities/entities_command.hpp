#pragma once

// `ovid entities`: shows what a running application holds, and resolves its stuck work.

#include <string>

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// Returns the usage error in the action and its subject, or an empty string.
std::string entities_usage_error(const OperatorOptions& options);
int run_entities(const OperatorOptions& options);

}  // namespace ovid::app
