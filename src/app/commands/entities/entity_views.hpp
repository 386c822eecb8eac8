#pragma once

// The actions of `ovid entities` that only read, which the status page also uses.

#include <string>

#include "agents/entities/requests.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// These two print their results, and return the exit status.
int list_items(const OperatorOptions& options, entities::Visit::Subject subject);
int show_entity(const OperatorOptions& options);
/// Returns an entity, the workflows or one kind of pending work as a JSON object, whose lists are
/// cut short if they are long. It only reads, whatever the action is. Throws base::CannotStart.
std::string inspect_entities(const OperatorOptions& options);

}  // namespace ovid::app
