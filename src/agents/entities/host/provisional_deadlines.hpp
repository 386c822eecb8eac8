#pragma once

// A step that starts a task or a retention does not ask for the time, because that costs a round of
// clock readings. If its timestamp is stale, the deadline is *provisional*, and cannot end. A later
// step with a fresh timestamp *stamps* it, and the deadline then counts from that step.

#include <cstdint>

#include "agents/entities/host/shard_records.hpp"

namespace ovid::entities {

/// Returns TaskProgress::since for a new task.
base::Duration start_task_deadline(ShardRecords& records, const EntityId& entity, const Task& task,
                                   std::uint64_t sequence);
/// Sets the workflow's `#forget` timer, which must not exist. Returns the time of the partition.
base::Duration start_retention(ShardRecords& records, const EntityId& workflow,
                               base::Duration retention);

ProvisionalDeadlines provisional_deadlines(const ShardRecords& records, const EntityId& entity);

/// Asks for the time. If that is fresh, it stamps a bounded number of this entity's deadlines.
void stamp_deadlines_of(ShardRecords& records, const EntityId& entity);
/// Stamps those of all entities. Returns the time until it should be called again.
base::Duration stamp_deadlines(ShardRecords& records);

}  // namespace ovid::entities
