#include "agents/entities/host/provisional_deadlines.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

/// The deadlines of this long a time share one round.
constexpr base::Duration kStampDelayMax = std::chrono::seconds(1);
/// A short deadline is stamped after this fraction of its duration.
constexpr int kStampDelayDivisor = 16;
constexpr int kStampsPerStepMax = 1024;

void schedule_stamp(ShardRecords& records, base::Duration duration) {
  records.stamp_within(std::min(duration / kStampDelayDivisor, kStampDelayMax));
}

/// The stamps of one step. It reads the keys from before the step, so that the transaction needs no
/// copy. The tasks that this step starts count from its time anyway.
class DeadlineStamps {
 public:
  explicit DeadlineStamps(ShardRecords& records) : records_(records) {
    base::check(records.access().has_fresh_time(), "a deadline counts from a fresh timestamp");
  }

  bool has_budget() const { return left_ > 0; }

  void stamp(const EntityId& entity) {
    const ProvisionalDeadlines marked = provisional_deadlines(records_, entity);
    const base::Duration now = records_.now(partition_of(entity.key));
    if (marked.retention) stamp_retention(entity, now, *marked.retention);
    const auto rest =
        marked.first_task ? stamp_tasks(entity, now, *marked.first_task) : std::nullopt;
    if (rest)
      records_.put(prefix_of(Space::Provisional, entity), ProvisionalDeadlines{rest});
    else
      records_.erase(prefix_of(Space::Provisional, entity));
    --left_;
  }

 private:
  void stamp_retention(const EntityId& workflow, base::Duration now, base::Duration retention) {
    const std::string key = timer_key(workflow, kForgetMethod, "[]");
    // The timer may since have been removed, or replaced by a longer one.
    const auto timer = records_.get<StoredTimer>(key);
    if (!timer || timer->deadline >= now + retention) return;
    records_.count_state("provisional retention stamped");
    records_.remove_timer(key);
    records_.set_timer(key, retention);
  }

  /// Returns where to continue if the budget is used up first.
  std::optional<std::uint64_t> stamp_tasks(const EntityId& entity, base::Duration now,
                                           std::uint64_t first) {
    std::optional<std::uint64_t> rest;
    const auto stamp_task = [&](table::Table::Entry task) {
      if (left_-- <= 0) {
        rest = sequence_in(task.key);
      } else if (auto progress = records_.get<TaskProgress>(task.key)) {
        records_.count_state("provisional deadline of a task stamped");
        progress->since = now;
        records_.put(std::string(task.key), *progress);
      }
      return !rest;
    };
    records_.access().table().scan(prefix_of(Space::TaskIndex, entity), task_key(entity, first),
                                   stamp_task);
    return rest;
  }

  ShardRecords& records_;
  int left_ = kStampsPerStepMax;
};

}  // namespace

ProvisionalDeadlines provisional_deadlines(const ShardRecords& records, const EntityId& entity) {
  return records.get<ProvisionalDeadlines>(prefix_of(Space::Provisional, entity))
      .value_or(ProvisionalDeadlines{});
}

base::Duration start_task_deadline(ShardRecords& records, const EntityId& entity, const Task& task,
                                   std::uint64_t sequence) {
  const Partition partition = partition_of(entity.key);
  if (!records.rules().has_provisional_deadlines) return records.now(partition);
  ProvisionalDeadlines marked = provisional_deadlines(records, entity);
  // A task without a limit is marked too, because new code may give it one. Each stale step writes
  // the mark, because a salvage may lose the earlier ones.
  if (!records.access().has_fresh_time()) {
    marked.first_task = marked.first_task.value_or(sequence);
    records.put(prefix_of(Space::Provisional, entity), marked);
  }
  if (marked.first_task) {
    const Schema::Task* const known = records.schema().stored_task(task.name);
    schedule_stamp(records, known ? known->give_up_after.value_or(kDelayMax) : kDelayMax);
  }
  return records.stale_now(partition);
}

base::Duration start_retention(ShardRecords& records, const EntityId& workflow,
                               base::Duration retention) {
  base::check(records.rules().has_provisional_deadlines,
              "every box can read a provisional deadline");
  const base::Duration now = records.stale_now(partition_of(workflow.key));
  records.put_timer(timer_key(workflow, kForgetMethod, "[]"),
                    {now + retention, records.unix_time() + retention});
  if (!records.access().has_fresh_time()) {
    ProvisionalDeadlines marked = provisional_deadlines(records, workflow);
    marked.retention = retention;
    records.put(prefix_of(Space::Provisional, workflow), marked);
    schedule_stamp(records, retention);
  } else {
    records.wake_within(retention);
  }
  return now;
}

void stamp_deadlines_of(ShardRecords& records, const EntityId& entity) {
  records.ask_time();
  if (records.access().has_fresh_time()) DeadlineStamps(records).stamp(entity);
}

base::Duration stamp_deadlines(ShardRecords& records) {
  records.agenda().stamps_at.reset();
  const table::Table& table = records.access().table();
  const std::string space = prefix_of(Space::Provisional);
  base::Duration wait = kNoDeadline;
  if (!records.access().has_fresh_time()) return table.first(space) ? kMovePollInterval : wait;
  DeadlineStamps stamps(records);
  for (std::string from; const auto entry = table.first(space, from);) {
    if (const Partition partition = partition_in(entry->key); !records.serves(partition)) {
      from = after_prefix(prefix_of(Space::Provisional, partition));
      wait = kMovePollInterval;
      continue;
    }
    stamps.stamp(entity_in(entry->key));
    if (!stamps.has_budget()) return {};
    from = std::string(entry->key) + '\0';
  }
  return wait;
}

}  // namespace ovid::entities
