#pragma once

// Makes what a handler has done fit to be stored, in the same way for hosts and for models.

#include <optional>
#include <string>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::entities {

/// Runs a handler. An exception, or a violation of the limits, becomes End::Failed.
Outcome run_handler(Application& application, const Event& event, const StoredState* state,
                    Environment& environment);
/// Applies the limits to the outcome of a handler, and adds the reply to a workflow's call, as
/// run_handler() does.
Outcome checked_outcome(Outcome outcome, const Event& event, const Schema& schema);
/// Returns the checked outcome of a signal that has to let waiting ones go first.
Outcome full_queue_outcome(const Event& signal, const Schema& schema);
/// Returns the reason if the application has refused the event, or has rejected its arguments.
std::optional<std::string> refusal_in(const Schema& schema, const Event& event,
                                      const Outcome& outcome);
/// Returns why the changes of an entity's step exceed the limits; empty if they do not.
std::string table_objection(const EntityId& entity, const std::vector<TableChange>& changes);

}  // namespace ovid::entities
