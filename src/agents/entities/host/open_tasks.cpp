#include "agents/entities/host/open_tasks.hpp"

#include <set>
#include <utility>

#include "agents/entities/blake2b.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/history_steps.hpp"

namespace ovid::entities {

std::optional<OpenTask> open_task(const Transaction& records, cluster::OutboxId id) {
  auto outgoing = records.get<Outgoing>(outbox_key(id.partition, id.sequence));
  OpenTask* const open = outgoing ? std::get_if<OpenTask>(&*outgoing) : nullptr;
  return open ? std::optional(std::move(*open)) : std::nullopt;
}

void erase_task(ShardRecords& records, const OpenTask& open, std::uint64_t sequence,
                const TaskProgress& progress) {
  record_attempts(records, open, progress);
  records.erase(outbox_key(partition_of(open.entity.key), sequence));
  records.erase(task_key(open.entity, sequence));
}

std::optional<Event> event_at_finish(const Transaction& records, const Finish& finish) {
  const auto open = open_task(records, {finish.partition, finish.sequence});
  if (!open || finish.task_id != open->id) return std::nullopt;
  const auto progress = records.get<TaskProgress>(task_key(open->entity, finish.sequence));
  if (progress && progress->is_orphan) return std::nullopt;
  return event_after(open->entity, open->task, finish.result);
}

void cancel_tasks(ShardRecords& records, const EntityId& entity,
                  const std::vector<TaskCancellation>& cancellations) {
  if (cancellations.empty()) return;
  // Two sets keep the work linear, however many tasks a step cancels.
  std::set<std::string> digests;
  std::set<std::optional<std::size_t>> positions;
  for (const auto& [name, arguments, position] : cancellations)
    if (position)
      positions.emplace(*position);
    else
      digests.insert(digest_of_task(name, arguments));
  // An orphan belongs to an earlier run of the key, whose positions mean other tasks.
  const auto is_wanted = [&](const Task& task, bool is_orphan) {
    return (!digests.empty() && digests.contains(digest_of_task(task.name, task.arguments))) ||
           (!is_orphan && task.then && task.then->method == kReplyMethod &&
            positions.contains(position_in(task.then->context)));
  };
  const table::Table before = records.table();
  before.scan(prefix_of(Space::TaskIndex, entity), {}, [&](table::Table::Entry index) {
    const cluster::OutboxId id{partition_of(entity.key), sequence_in(index.key)};
    const auto open = open_task(records, id);
    const auto progress = cluster::decode_stored<TaskProgress>(index.value);
    if (open && is_wanted(open->task, progress.is_orphan)) {
      records.count_state("task cancelled");
      erase_task(records, *open, id.sequence, progress);
    }
    return true;
  });
  before.scan(parked_prefix(entity, Event::Cause::Result), {}, [&](table::Table::Entry entry) {
    const auto parked = cluster::decode_stored<Parked>(entry.value);
    const Event& result = parked.message.event;
    if (digests.contains(parked.task) ||
        (result.method == kReplyMethod && positions.contains(replied_position(result))))
      records.erase(std::string(entry.key));
    return true;
  });
}

std::string digest_of_task(const std::string& name, const std::string& arguments) {
  return blake2b_128(name + '\0' + sorted_json(arguments));
}

}  // namespace ovid::entities
