#pragma once

// Selects workflows by their outcome and the time of their end, and lists them.

#include <string>

#include "app/commands/entities/entity_items.hpp"
#include "app/commands/operate/operator_commands.hpp"
#include "core/base/error.hpp"

namespace ovid::app {

/// Returns the usage error in the options that select workflows.
base::Error workflow_selection_error(const OperatorOptions& options);

/// Prints the selected open workflows, and then the finished ones, newest first. Returns the exit
/// status, or throws base::CannotStart.
int list_workflows(const OperatorOptions& options);
/// Returns the same as the lists `workflows` and `finished`, each with at most `items_max` items.
ItemJson inspect_workflows(const OperatorOptions& options, std::size_t items_max);

}  // namespace ovid::app
