#include "agents/entities/host/timer_steps.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/host/prefetcher.hpp"
#include "agents/entities/host/retries.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kForgetRetryDelay = std::chrono::minutes(10);
/// A loop of waits without a duration must not keep all events out.
constexpr int kTimeoutsPerArrivalMax = 8;

/// Returns false, and leaves the timer set, if the shard has no room.
bool dispatch_timer(ShardStep& step, const std::string& key) {
  ShardRecords& records = step.records();
  const StoredTimer timer = records.get<StoredTimer>(key).value();
  const Event event = timer_in(key);
  return !step.admit({}, [&] {
    records.remove_timer(key);
    step.dispatch({.event = event, .from = event.entity, .trace = timer.trace});
    if (step.is_interrupted()) records.put_timer(key, timer);
  });
}

void park_timer(ShardStep& step, const std::string& key, const Outcome& obstacle) {
  base::check(is_transient(obstacle), "every search for parked events tries this timer");
  const Event event = timer_in(key);
  const StoredTimer timer = step.records().get<StoredTimer>(key).value_or(StoredTimer{});
  step.records().remove_timer(key);
  step.park({.event = event, .from = event.entity, .trace = timer.trace}, &obstacle, nullptr);
}

/// If the timer remains due, the step has either been interrupted, or has admitted a waiting signal
/// instead.
void fire_timeout(ShardStep& step, const std::string& key) {
  ShardRecords& records = step.records();
  const EntityId workflow = entity_in(key);
  // A waiting signal has come before the deadline, or the timer would be gone.
  const auto signal = awaited_signal(records, workflow);
  const Retried retried = signal ? retry_event(step, *signal) : Retried::Stayed;
  if (retried == Retried::Ran || retried == Retried::Moved || step.is_interrupted()) return;
  if (awaits_expected_event(records, workflow)) {
    records.count_state("timeout waits for an expected event");
    return records.postpone_timer(key);
  }
  // Postponing the timer, as for an entity, would move its place in the order.
  if (!dispatch_timer(step, key)) park_timer(step, key, no_room());
}

bool fire_expired_timeouts(ShardStep& step, const EntityId& workflow) {
  for (int left = kTimeoutsPerArrivalMax; left > 0; --left) {
    const auto key = step.expired_timeout(workflow);
    if (!key) return step.state() != StepState::AwaitsRound;
    fire_timeout(step, *key);
    if (step.is_interrupted()) return false;
  }
  return !step.expired_timeout(workflow, base::Duration(1));
}

void review_expected_event(ShardStep& step, const std::string& key) {
  ShardRecords& records = step.records();
  records.remove_timer(key);
  const EntityId workflow = entity_in(key);
  const ExpectedEvent event = expected_event_in(key);
  const auto suspension = event.cause == Event::Cause::Call
                              ? step.runs().suspension_of(expected_call(workflow, event).event)
                              : std::nullopt;
  if (const auto left = decide_expectation(records, workflow, event, suspension))
    records.set_timer(key, *left);
}

/// A history ends with the retention, even if the workflow cannot be deleted yet.
void end_history(ShardRecords& records, const EntityId& workflow) {
  if (const auto state = records.state_of(workflow)) erase_history(records, workflow, *state);
}

void fire_timer(ShardStep& step, const std::string& index) {
  ShardRecords& records = step.records();
  const std::string key = indexed_key(Space::Timer, index);
  const auto timer = records.get<StoredTimer>(key);
  // A salvage may have kept a key of the index without its timer.
  if (!timer || timer->deadline != deadline_in(index)) return records.erase(index);
  const Event event = timer_in(key);
  switch (decide_timer(records, event)) {
    case TimerAction::FireTimeout:
      return fire_timeout(step, key);
    case TimerAction::AdmitSignals:
      return admit_signals(step, event.entity);
    case TimerAction::ReviewExpectedEvent:
      return review_expected_event(step, key);
    case TimerAction::Postpone:
      return records.postpone_timer(key);
    case TimerAction::ForgetLater:
      end_history(records, event.entity);
      records.remove_timer(key);
      return records.set_timer(key, kForgetRetryDelay);
    case TimerAction::Forget:
      end_history(records, event.entity);
      break;
    case TimerAction::Dispatch:
      break;
  }
  if (!dispatch_timer(step, key)) records.postpone_timer(key);
}

/// Forgets a workflow that has outlived its retention, if the event is meant for its next run.
void end_grace_period(ShardStep& step, const Event& event) {
  ShardRecords& records = step.records();
  const auto end = end_of_short_retention(records, event);
  if (!end || records.event_time(partition_of(event.entity.key)) < *end) return;
  const Event forget{Event::Cause::Timer, event.entity, kForgetMethod, "[]"};
  // The host deletes the workflow without its handler. The event's own handler would otherwise be
  // the step's second, and a client's call fails if that one is late.
  if (!forgets_too_early(records, forget))
    step.apply({.event = forget, .from = event.entity}, {.deletes = true});
}

/// Returns the time until the partition's first timer is due, which has this deadline. A held timer
/// also holds the later ones, so that they keep their order.
base::Duration time_until_first(ShardRecords& records, Partition partition,
                                base::Duration deadline) {
  const base::Duration now = records.now(partition);
  if (deadline > now) return deadline - now;
  const auto index = records.table().first(prefix_of(Space::TimerIndex, partition));
  const auto timer = records.get<StoredTimer>(indexed_key(Space::Timer, index.value().key));
  return timer && timer->deadline == deadline ? time_until_due(records, *timer, now)
                                              : deadline - now;
}

}  // namespace

base::Duration fire_timers(ShardStep& step) {
  ShardRecords& records = step.records();
  constexpr Space kIndex = Space::TimerIndex;
  EarliestTimers earliest;
  const auto first_of = [&](Partition partition) {
    return records.table().first(prefix_of(kIndex, partition));
  };
  const auto schedule = [&](Partition partition, base::Duration deadline) {
    earliest.emplace(time_until_first(records, partition, deadline), partition);
  };
  base::Duration wait = kNoDeadline;
  const std::string space = prefix_of(kIndex);
  for (std::string from; const auto entry = records.table().first(space, from);) {
    const Partition partition = partition_in(entry->key);
    from = after_prefix(prefix_of(kIndex, partition));
    // The other shard of a move has the same keys, and only the one that serves them may act.
    if (records.serves(partition))
      schedule(partition, deadline_in(entry->key));
    else
      wait = kMovePollInterval;
  }
  std::size_t started = 0;
  while (!earliest.empty() && earliest.begin()->first <= base::Duration() && !step.is_exhausted()) {
    if (started == 0) started = start_due_timers(step, earliest);
    --started;
    const Partition partition = earliest.extract(earliest.begin()).value().second;
    // A timer of another partition may have renewed the expected event that was due here.
    if (const std::string index(first_of(partition)->key);
        time_until_first(records, partition, deadline_in(index)) <= base::Duration())
      fire_timer(step, index);
    if (const auto next = first_of(partition)) schedule(partition, deadline_in(next->key));
  }
  return earliest.empty() ? wait : std::min(wait, earliest.begin()->first);
}

bool run_earlier_events(ShardStep& step, const Event& event) {
  end_grace_period(step, event);
  if (!fire_expired_timeouts(step, event.entity)) return false;
  while (const auto signal = signal_before(step.records(), event)) {
    if (step.is_exhausted()) return false;
    const Retried retried = retry_event(step, *signal);
    if (retried == Retried::NoRoom || step.is_interrupted()) return false;
    if (retried != Retried::Moved) return fire_expired_timeouts(step, event.entity);
  }
  return true;
}

void park_expired_timeout(ShardStep& step, const EntityId& workflow) {
  if (const auto key = step.expired_timeout(workflow))
    park_timer(step, *key, obstructed(Outcome::Obstacle::Timeout, "it has expired, and runs next"));
}

}  // namespace ovid::entities
