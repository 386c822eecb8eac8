#include "agents/entities/host/shard_records.hpp"

#include <algorithm>

#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

/// Postponed timers are this far apart, so that any number of them leaves time for other work.
constexpr base::Duration kTimerRetrySpacing = std::chrono::milliseconds(2);

}  // namespace

std::string error_of(const Outcome& failure) {
  return failure.end == Outcome::End::Refused ? std::string(Parked::kRefusalPrefix) + failure.text
                                              : failure.text;
}

ShardRecords::ShardRecords(HostState& host, agent::Effects& effects, table::Access& access,
                           bool is_repetition)
    : Transaction(effects, access),
      host_(host),
      effects_(effects),
      access_(access),
      rules_(rules_of(access.level())),
      is_repetition_(is_repetition),
      agenda_(host.agenda) {}

ShardUsage ShardRecords::usage() const {
  ShardUsage usage = ShardUsage::of(table(), host_.limits);
  usage.hears_of_backlog = access_.is_backlogged();
  return usage;
}

std::optional<StoredState> ShardRecords::state_of(const EntityId& entity) const {
  return get<StoredState>(prefix_of(Space::Entity, entity));
}

OpenWait ShardRecords::wait_of(const EntityId& workflow) const {
  return OpenWait(state_of(workflow).value_or(StoredState{}).json);
}

bool ShardRecords::continues_workflow(const Event& event) const {
  return may_end_a_wait(schema(), event) && first(prefix_of(Space::OpenWorkflow, event.entity));
}

base::Duration ShardRecords::grace_period_of(const EntityId& entity) const {
  const Schema::Type* const type = schema().stored_type(entity.type);
  if (!rules_.extends_short_retentions || !type || !type->retention) return {};
  return std::max(kResultLifetimeMin - *type->retention, base::Duration());
}

void ShardRecords::set_timer(const std::string& key, base::Duration delay,
                             const TraceParent& trace) {
  base::check(delay >= base::Duration(), "a timer is not set in the past");
  const base::Duration deadline = event_time(partition_in(key)) + delay;
  put_timer(key, {deadline, unix_time() + delay, trace});
  wake_within(delay);
}

void ShardRecords::put_timer(const std::string& key, const StoredTimer& timer) {
  put(key, timer);
  add(index_key(Space::TimerIndex, key, timer.deadline));
}

void ShardRecords::remove_timer(const std::string& key) {
  const auto timer = get<StoredTimer>(key);
  if (!timer) return;
  erase(index_key(Space::TimerIndex, key, timer->deadline));
  erase(key);
}

void ShardRecords::remove_timers(const std::string& prefix) {
  while (const auto timer = first(prefix)) remove_timer(std::string(timer->key));
}

void ShardRecords::postpone_timer(const std::string& key) {
  const base::Duration now = ask_time().elapsed;
  base::Duration& retry = host_.last_timer_retry;
  retry = std::max(retry + kTimerRetrySpacing, now + kTimerRetryDelay);
  const StoredTimer timer = get<StoredTimer>(key).value_or(StoredTimer{});
  remove_timer(key);
  set_timer(key, retry - now, timer.trace);
}

void ShardRecords::put_parked(std::string key, const Parked& parked) {
  put(std::move(key), parked);
  wake_within(kSleepMax);  // A leader with other code looks at parked events when the timer fires.
}

void ShardRecords::record_failure(Parked& parked, const Outcome& failure) {
  parked.is_refused = failure.end == Outcome::End::Refused;
  parked.code = is_transient(failure) ? Parked::kNotRun : host_.code;
  parked.error = error_of(failure);
  if (is_transient(failure) && !agenda_.search.repeats_at)
    agenda_.search.repeats_at = ask_time().elapsed + kSleepMax;
}

void ShardRecords::put_waiting_signal(const Message& signal, std::uint64_t arrival) {
  effects_.count_state("signal waits for room");
  put(waiting_signal_key(signal.event, arrival),
      Parked{.message = signal, .unix_time = unix_time()});
}

void ShardRecords::wake_within(base::Duration delay) {
  // The timer fires now if its deadline is unknown, so that no earlier deadline is missed. It also
  // does after a postponed step, whose time lies in the past.
  const bool is_known = agenda_.wakes_at && !is_repetition_;
  delay = is_known ? std::clamp(delay, base::Duration(), kSleepMax) : base::Duration();
  const base::Duration at = access_.peek_time().elapsed + delay;
  if (agenda_.wakes_at && *agenda_.wakes_at <= at) return;
  agenda_.wakes_at = at;
  effects_.timer(kWakeTimer, delay, delay);
}

void ShardRecords::stamp_within(base::Duration delay) {
  const base::Duration at = access_.peek_time().elapsed + delay;
  if (agenda_.stamps_at && *agenda_.stamps_at <= at) return;
  agenda_.stamps_at = at;
  effects_.timer(kStampTimer, delay, delay);
}

void ShardRecords::review_parked() {
  agenda_.search.from = prefix_of(Space::Parked);
  wake_within({});
}

base::Duration ShardRecords::event_time(Partition partition) {
  const base::Duration time = now(partition);
  note_event_time(partition, time);
  return time;
}

std::optional<base::Duration> ShardRecords::noted_time_of(const Event& event) const {
  if (!event_time_ || event_time_->first != partition_of(event.entity.key)) return std::nullopt;
  return event_time_->second;
}

}  // namespace ovid::entities
