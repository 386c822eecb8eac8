#pragma once

// What a shard itself does for workflows, mostly on an operator's behalf. It runs no handler,
// because the application may be paused, or its code may be the problem.

#include <string>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// Tells the caller of a parked call, which has not taken effect, that it is refused.
void refuse_dropped_call(ShardStep& step, const Message& call);
/// Ends an open workflow with a refusal. Its tasks, calls and children go on, and its parent learns
/// that it has given up. If its run has no name, and a call or a child may still reply, it keeps
/// its key, so that no later run gets that reply.
void terminate_workflow(ShardStep& step, const EntityId& workflow, const std::string& reason);
/// Sets the timer after which a terminated workflow is forgotten.
void release_key(ShardStep& step, const EntityId& workflow);
/// Deletes a workflow that is not open, as its `#forget` would.
void forget_workflow(ShardStep& step, const EntityId& workflow);

}  // namespace ovid::entities
