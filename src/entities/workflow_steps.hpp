#pragma once

// What a shard does for workflows on an operator's behalf. It runs no handler, because the
// application may be paused, or its code may be the problem.

#include <string>

#include "entities/shard_step.hpp"

namespace ovid::entities {

/// Tells the caller of a parked call, which has not taken effect, that it is refused.
void refuse_dropped_call(ShardStep& step, const Message& call);
/// Ends an open workflow with a refusal. Its tasks, calls and children go on, and its parent learns
/// that it has given up.
void terminate_workflow(ShardStep& step, const EntityId& workflow, const std::string& reason);

}  // namespace ovid::entities
