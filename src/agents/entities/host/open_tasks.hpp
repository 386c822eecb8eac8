#pragma once

// Finds and removes the records of open tasks. task_steps.hpp says what follows an attempt.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/requests.hpp"

namespace ovid::entities {

std::optional<OpenTask> open_task(const Transaction& records, cluster::OutboxId id);
/// Notes the task's attempts in the timeline of its workflow, if it has one.
void erase_task(ShardRecords& records, const OpenTask& open, std::uint64_t sequence,
                const TaskProgress& progress);
/// Returns the event that a report of a result or a refusal would cause now, if any.
std::optional<Event> event_at_finish(const Transaction& records, const Finish& finish);
/// Removes the entity's open tasks that match, and the parked results of those that have ended.
void cancel_tasks(ShardRecords& records, const EntityId& entity,
                  const std::vector<TaskCancellation>& cancellations);
/// Returns the value of Parked::task.
std::string digest_of_task(const std::string& name, const std::string& arguments);

}  // namespace ovid::entities
