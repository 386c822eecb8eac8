#pragma once

// Keeps the records of histories (history.hpp) within a shard's budget. Nothing else depends on
// them, so any history may be evicted at any time.

#include <optional>
#include <vector>

#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/workflows/history.hpp"

namespace ovid::entities {

std::optional<Timeline> find_timeline(const Transaction& records, const EntityId& workflow);
/// Returns all marks of the workflow's timeline, oldest first.
std::vector<TimelineMark> marks_of(const Transaction& records, const EntityId& workflow,
                                   const Timeline& timeline);
/// Stores a new timeline, or one from find_timeline() with further marks.
void put_timeline(Transaction& records, const EntityId& workflow, Timeline timeline);
void erase_timeline(Transaction& records, const EntityId& workflow);

/// Abridges the history if it is large, and discards it if it would still take half of the budget.
void put_history(ShardRecords& records, const EntityId& workflow, const WorkflowEnd& end,
                 WorkflowHistory history);
/// Erases the timeline or the history of the workflow that has this state.
void erase_history(Transaction& records, const EntityId& workflow, const StoredState& state);

/// Evicts histories, so that the step adds nothing beyond the budget. A shard that was over its
/// budget before needs several steps. Returns the time until the next one, or kNoDeadline.
base::Duration evict_histories(ShardRecords& records);

/// Erases the histories that have lost their workflows in a salvage, and rebuilds the index.
void repair_histories(table::Table& table, Partition partition);

}  // namespace ovid::entities
