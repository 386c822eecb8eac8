#pragma once

// Counts the open workflows of an application, and finds those that are stuck or retrying. The
// reports of the boxes have no such counts, so this reads the lists of all shards, up to a bound.

#include <cstdint>
#include <map>
#include <string>

#include "app/commands/entities/entity_items.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// A stuck workflow has parked work, and a retrying one has a task whose latest attempt has failed.
enum class OpenState : std::uint8_t { Stuck, Retrying, Waiting };  // the worst first

/// Returns the value of --status for a state. That of Waiting, `open`, also selects the others.
const char* open_status_name(OpenState state);

struct WorkflowFailure {
  OpenState state = OpenState::Waiting;
  std::string error{};
};
struct FailingWorkflows {
  std::map<entities::EntityId, WorkflowFailure> failures{};
  bool is_complete = false;
};

/// Returns the stuck and retrying workflows of `options.subject`, or none if a shard fails.
FailingWorkflows failing_workflows(const OperatorOptions& options);

/// `options.subject` is a type or empty, and `options.status` is open, stuck or retrying.
/// Returns the `counts` by type and status, whether those of each status are `exact`, and the
/// first `workflows` with the given status. Throws base::CannotStart.
ItemJson survey_open_workflows(const OperatorOptions& options);

}  // namespace ovid::app
