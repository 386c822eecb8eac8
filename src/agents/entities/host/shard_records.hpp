#pragma once

// The lowest of a host's three layers (docs/internals/workflows.md#the-states-of-an-event). It
// reads and writes the timers, parked events and waiting signals of one step, and runs no handler.

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "agents/entities/host/admission.hpp"
#include "agents/entities/host/host_state.hpp"
#include "agents/entities/rules.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_record.hpp"

namespace ovid::entities {

inline constexpr agent::TimerId kWakeTimer{1};
/// A timer with the same effect. It is set from stale times, which must not delay kWakeTimer.
inline constexpr agent::TimerId kStampTimer{2};
/// The leader's clock alone runs the agent's timer, and a slow one must not delay it for long.
inline constexpr base::Duration kSleepMax = std::chrono::seconds(5);
/// A shard gains slots without a step, so it polls while it holds work that it does not serve.
inline constexpr base::Duration kMovePollInterval = std::chrono::milliseconds(100);
/// A postponed timer is due again after this time.
inline constexpr base::Duration kTimerRetryDelay = std::chrono::seconds(1);
/// A finished workflow stays this long, so that the clients that wait for it get its result.
inline constexpr base::Duration kResultLifetimeMin = std::chrono::seconds(2);
inline constexpr base::Duration kNoDeadline = base::Duration::max();
/// The arrival (event_order.hpp) of an offered event, which has no number yet.
inline constexpr std::uint64_t kJustArrived = std::numeric_limits<std::uint64_t>::max();

/// Returns the outcome of an event whose handler has had no effect because of this obstacle.
inline Outcome obstructed(Outcome::Obstacle obstacle, std::string why) {
  return {.end = Outcome::End::Failed, .text = std::move(why), .obstacle = obstacle};
}

/// Returns whether the outcome is such a failure, which may end without a change of the code.
inline bool is_transient(const Outcome& outcome) {
  return outcome.end == Outcome::End::Failed && outcome.obstacle != Outcome::Obstacle::None;
}

inline Outcome no_room() {
  return obstructed(Outcome::Obstacle::Capacity, "the shard has no room for it");
}

/// Returns Parked::error for the outcome of a handler that has not returned.
std::string error_of(const Outcome& failure);

/// Borrows its arguments, and lives for one step. Its const functions neither change anything nor
/// ask for the time.
class ShardRecords : public Transaction {
 public:
  /// `is_repetition` says that the step has been postponed, so that its time lies in the past.
  ShardRecords(HostState& host, agent::Effects& effects, table::Access& access, bool is_repetition);

  const HostState& host() const { return host_; }
  const Schema& schema() const { return host_.application->schema(); }
  const Rules& rules() const { return rules_; }
  const table::Access& access() const { return access_; }
  bool serves(Partition partition) const { return access_.serves(slot_of(partition)); }
  ShardUsage usage() const;
  void count_state(std::string_view name) { effects_.count_state(name); }

  /// Returns a copy of the table's changes, for roll_back().
  Transaction checkpoint() const { return static_cast<const Transaction&>(*this); }
  void roll_back(Transaction earlier) { Transaction::operator=(std::move(earlier)); }

  /// The state has no tables.
  std::optional<StoredState> state_of(const EntityId& entity) const;
  OpenWait wait_of(const EntityId& workflow) const;
  /// Returns whether the event is a signal, a cancellation or a reply for an open workflow.
  bool continues_workflow(const Event& event) const;
  /// Returns how long a workflow outlives a short retention, for its queries alone.
  base::Duration grace_period_of(const EntityId& entity) const;

  void set_timer(const std::string& key, base::Duration delay, const TraceParent& trace = {});
  void put_timer(const std::string& key, const StoredTimer& timer);
  /// Removes the timer with this key, if it is set.
  void remove_timer(const std::string& key);
  void remove_timers(const std::string& prefix);
  /// Sets a due timer again, for about kTimerRetryDelay.
  void postpone_timer(const std::string& key);

  void put_parked(std::string key, const Parked& parked);
  /// Notes in the record why its event has not taken effect.
  void record_failure(Parked& parked, const Outcome& failure);
  void put_waiting_signal(const Message& signal, std::uint64_t arrival);

  /// The step's copy of HostState::agenda.
  Agenda& agenda() { return agenda_; }
  /// Makes the host's timer fire after at most this time.
  void wake_within(base::Duration delay);
  /// Makes it fire at once, and leaves the agenda as it is.
  void wake_at_once() { effects_.timer(kWakeTimer, {}, {}); }
  /// Like wake_within(), for kStampTimer.
  void stamp_within(base::Duration delay);
  /// Starts the search for parked events that can run from the beginning.
  void review_parked();

  /// Like now(), for a time that observers learn with the current event.
  base::Duration event_time(Partition partition);
  void note_event_time(Partition partition, base::Duration time) {
    event_time_ = {partition, time};
  }
  void forget_event_time() { event_time_.reset(); }
  /// An operator's step may act on several partitions, and each has a time of its own.
  std::optional<base::Duration> noted_time_of(const Event& event) const;

 private:
  HostState& host_;
  agent::Effects& effects_;
  table::Access& access_;
  const Rules rules_;
  const bool is_repetition_;
  Agenda agenda_;
  // The time that the current handler has read, or that its timers count from.
  std::optional<std::pair<Partition, base::Duration>> event_time_;
};

}  // namespace ovid::entities
