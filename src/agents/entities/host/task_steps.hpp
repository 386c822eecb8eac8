#pragma once

// What a shard records about its open tasks. The shard alone decides whether a task ends, gives up,
// is parked or runs again, and when. Relays only report attempts, and follow TaskProgress.

#include <cstdint>
#include <string>

#include "agents/entities/host/shard_step.hpp"
#include "agents/entities/requests.hpp"

namespace ovid::entities {

Reply finish_attempt(ShardStep& step, const Finish& finish);

// These three are an operator's actions on the open task with this sequence number.
/// The entity is told nothing, but for a workflow the task gives up.
void drop_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence);
/// Releases a parked task, and restarts the limits after which it gives up.
void retry_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence);
/// Runs no handler, because the application may be paused, but leaves a pending parked event.
void refuse_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence,
                 const std::string& reason);

}  // namespace ovid::entities
