#pragma once

// What a shard itself does for workflows, mostly on an operator's behalf. It runs no handler,
// because the application may be paused, or its code may be the problem.

#include <optional>
#include <string>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// Tells the caller of a parked call, which has not taken effect, that it is refused.
void refuse_dropped_call(ShardStep& step, const Message& call);
/// Ends an open workflow with a refusal. Its tasks, calls and children go on, and its parent learns
/// that it has given up. If its run has no name, and a call or a child may still reply, it keeps
/// its key, so that no later run gets that reply.
void terminate_workflow(ShardStep& step, const EntityId& workflow, const std::string& reason);
/// Returns whether a finished workflow has no timer that forgets it.
bool keeps_its_key(const ShardStep& step, const EntityId& workflow);
/// Sets the timer after which a terminated workflow is forgotten.
void release_key(ShardStep& step, const EntityId& workflow);
/// Returns whether the event is the query `result` of an open workflow, whose answer is "not yet".
bool asks_for_open_result(const Schema& schema, const Event& event,
                          const std::optional<StoredState>& state);
/// Returns whether this is the timer that forgets a workflow, and a send to that one has yet to
/// run. A start or a signal would then reach the key's next run.
bool forgets_too_early(const ShardStep& step, const Event& event);
/// Deletes a workflow that is not open, as its `#forget` would.
void forget_workflow(ShardStep& step, const EntityId& workflow);

}  // namespace ovid::entities
