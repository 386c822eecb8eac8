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

void schedule_stamp(ShardStep& step, base::Duration duration) {
  const base::Duration delay = std::min(duration / kStampDelayDivisor, kStampDelayMax);
  const base::Duration at = step.access.peek_time().elapsed + delay;
  if (step.stamps_at && *step.stamps_at <= at) return;
  step.stamps_at = at;
  step.effects.timer(kStampTimer, delay, delay);
}

/// The stamps of one step. It reads the keys from before the step, so that the transaction needs no
/// copy. The tasks that this step starts count from its time anyway.
class DeadlineStamps {
 public:
  explicit DeadlineStamps(ShardStep& step) : step_(step) {
    base::check(step.access.has_fresh_time(), "a deadline counts from a fresh timestamp");
  }

  bool has_budget() const { return left_ > 0; }

  void stamp(const EntityId& entity) {
    const ProvisionalDeadlines marked = provisional_deadlines(step_, entity);
    const base::Duration now = step_.records.now(partition_of(entity.key));
    if (marked.retention) stamp_retention(entity, now, *marked.retention);
    const auto rest =
        marked.first_task ? stamp_tasks(entity, now, *marked.first_task) : std::nullopt;
    if (rest)
      step_.records.put(prefix_of(Space::Provisional, entity), ProvisionalDeadlines{rest});
    else
      step_.records.erase(prefix_of(Space::Provisional, entity));
    --left_;
  }

 private:
  void stamp_retention(const EntityId& workflow, base::Duration now, base::Duration retention) {
    const std::string key = timer_key(workflow, kForgetMethod, "[]");
    // The timer may since have been removed, or replaced by a longer one.
    const auto timer = step_.records.get<StoredTimer>(key);
    if (!timer || timer->deadline >= now + retention) return;
    step_.effects.count_state("provisional retention stamped");
    step_.remove_timer(key);
    step_.set_timer(key, retention);
  }

  /// Returns where to continue if the budget is used up first.
  std::optional<std::uint64_t> stamp_tasks(const EntityId& entity, base::Duration now,
                                           std::uint64_t first) {
    std::optional<std::uint64_t> rest;
    const auto stamp_task = [&](table::Table::Entry task) {
      if (left_-- <= 0) {
        rest = sequence_in(task.key);
      } else if (auto progress = step_.records.get<TaskProgress>(task.key)) {
        step_.effects.count_state("provisional deadline of a task stamped");
        progress->since = now;
        step_.records.put(std::string(task.key), *progress);
      }
      return !rest;
    };
    step_.access.table().scan(prefix_of(Space::TaskIndex, entity), task_key(entity, first),
                              stamp_task);
    return rest;
  }

  ShardStep& step_;
  int left_ = kStampsPerStepMax;
};

}  // namespace

ProvisionalDeadlines provisional_deadlines(const ShardStep& step, const EntityId& entity) {
  return step.records.get<ProvisionalDeadlines>(prefix_of(Space::Provisional, entity))
      .value_or(ProvisionalDeadlines{});
}

base::Duration start_task_deadline(ShardStep& step, const EntityId& entity, const Task& task,
                                   std::uint64_t sequence) {
  const Partition partition = partition_of(entity.key);
  if (!step.rules.has_provisional_deadlines) return step.records.now(partition);
  ProvisionalDeadlines marked = provisional_deadlines(step, entity);
  // A task without a limit is marked too, because new code may give it one. Each stale step writes
  // the mark, because a salvage may lose the earlier ones.
  if (!step.access.has_fresh_time()) {
    marked.first_task = marked.first_task.value_or(sequence);
    step.records.put(prefix_of(Space::Provisional, entity), marked);
  }
  if (marked.first_task) {
    const Schema::Task* const known = step.host.application->schema().stored_task(task.name);
    schedule_stamp(step, known ? known->give_up_after.value_or(kDelayMax) : kDelayMax);
  }
  return step.records.stale_now(partition);
}

base::Duration start_retention(ShardStep& step, const EntityId& workflow,
                               base::Duration retention) {
  base::check(step.rules.has_provisional_deadlines, "every box can read a provisional deadline");
  const base::Duration now = step.records.stale_now(partition_of(workflow.key));
  step.put_timer(timer_key(workflow, kForgetMethod, "[]"),
                 {now + retention, step.records.unix_time() + retention});
  if (!step.access.has_fresh_time()) {
    ProvisionalDeadlines marked = provisional_deadlines(step, workflow);
    marked.retention = retention;
    step.records.put(prefix_of(Space::Provisional, workflow), marked);
    schedule_stamp(step, retention);
  } else {
    step.wake_within(retention);
  }
  return now;
}

void stamp_deadlines_of(ShardStep& step, const EntityId& entity) {
  step.records.ask_time();
  if (step.access.has_fresh_time()) DeadlineStamps(step).stamp(entity);
}

base::Duration stamp_deadlines(ShardStep& step) {
  step.stamps_at.reset();
  const table::Table& table = step.access.table();
  const std::string space = prefix_of(Space::Provisional);
  base::Duration wait = base::Duration::max();
  if (!step.access.has_fresh_time()) return table.first(space) ? kMovePollInterval : wait;
  DeadlineStamps stamps(step);
  for (std::string from; const auto entry = table.first(space, from);) {
    if (const Partition partition = partition_in(entry->key); !step.serves(partition)) {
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
