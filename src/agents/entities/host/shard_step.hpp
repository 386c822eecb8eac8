#pragma once

// One step of a host: it runs handlers, and turns their outcomes into records. A handler's state,
// sends, timers and tasks all become changes to the table, and so commit together.
//
// A handler whose outcome is not at hand *interrupts* the step. If an earlier handler of the step
// has finished, the step ends there, and leaves that event to a later one. Otherwise the step is
// *stalled*, and the host postpones or discards all of it.
//
// A step that asks for the time and gets a stale one *awaits a round*. That interrupts it too, and
// the host postpones all of it.

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "agents/entities/host/admission.hpp"
#include "agents/entities/host/host.hpp"
#include "agents/entities/observation.hpp"
#include "agents/entities/rules.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_record.hpp"

namespace ovid::entities {

inline constexpr agent::TimerId kWakeTimer{1};
/// This timer has the same effect. It is set from stale times, which must not delay kWakeTimer.
inline constexpr agent::TimerId kStampTimer{2};
/// The leader's clock alone runs the agent's timer, and a slow one must not delay it for long.
inline constexpr base::Duration kSleepMax = std::chrono::seconds(5);

/// This is the arrival (event_order.hpp) of an event that the shard has not kept.
inline constexpr std::uint64_t kJustArrived = std::numeric_limits<std::uint64_t>::max();

/// A shard gains slots without a step, so it polls while it holds work that it does not serve.
inline constexpr base::Duration kMovePollInterval = std::chrono::milliseconds(100);
/// A timer that cannot run yet is tried again after this time.
inline constexpr base::Duration kTimerRetryDelay = std::chrono::seconds(1);

/// What has become of a parked event or a waiting signal that a step has tried.
enum class Retried : std::uint8_t {
  Ran,
  Moved,  ///< A parked event has become a waiting signal, or the reverse.
  Stayed,
  NoRoom,  ///< It has stayed, because the shard must not grow.
};
inline bool has_left_queue(Retried retried) {
  return retried == Retried::Ran || retried == Retried::Moved;
}

/// Returns the outcome of an event whose handler has had no effect because of this obstacle.
inline Outcome obstructed(Outcome::Obstacle obstacle, std::string why) {
  return {.end = Outcome::End::Failed, .text = std::move(why), .obstacle = obstacle};
}

/// Returns whether the outcome is such a failure, which may end without a change of the code.
inline bool is_transient(const Outcome& outcome) {
  return outcome.end == Outcome::End::Failed && outcome.obstacle != Outcome::Obstacle::None;
}

class RunNames;

/// Borrows its arguments, and lives for one step.
class ShardStep {
 public:
  ShardStep(HostState& host_state, HandlerRuns& handler_runs, agent::Effects& step_effects);

  /// Runs the handler of an event, and changes nothing. Returns nullopt if it interrupts the step.
  std::optional<Outcome> run(const Message& message, std::uint64_t arrival = kJustArrived);
  /// Starts the handler of an event that a later step is likely to run.
  void run_ahead(Event event);
  /// Returns whether a handler has read the time, or made a choice, which depends on the time.
  bool has_read_time() const { return has_read_time_; }
  bool is_interrupted() const { return interruption_ || awaits_round(); }
  bool awaits_round() const { return records.has_asked_time() && access.can_await_round(); }
  /// Returns null unless the step is stalled for this reason, which is Pending or Unavailable.
  template <typename Reason>
  const Reason* stall() const {
    return interruption_ && handlers_ == 0 ? std::get_if<Reason>(&*interruption_) : nullptr;
  }
  /// Undoes all that the step has done.
  void discard();
  /// Hands the changes to the group.
  void commit();

  /// Makes a change, and keeps it unless a limit forbids that (admission.hpp), which it then
  /// returns. It works out the growth, for which `freed_bytes` count as already removed.
  [[nodiscard]] std::optional<Limit> admit(Demand demand, const std::function<void()>& change,
                                           std::size_t freed_bytes = 0);
  static Outcome no_room();

  /// Performs the outcome of a handler that has returned.
  void apply(const Message& message, const Outcome& outcome,
             const std::string& idempotency_key = {});
  /// Runs and applies an event that nobody waits for, or parks it if that fails or its queue is not
  /// empty. A signal may instead wait for room. Changes nothing if it interrupts the step. `task`
  /// is the one whose end has caused the event, if any.
  void dispatch(const Message& message, const Task* task = nullptr);
  /// Dispatches the timer with this key. Returns false, and keeps it, if the shard has no room.
  bool dispatch_timer(const std::string& key);
  /// Without a failure, the event may run as soon as it is first in its queue.
  void park(const Message& message, const Outcome* failure, const Task* task);
  /// Parks the timer with this key, which has met an obstacle.
  void defer_timer(const std::string& key, const Outcome& obstacle);
  /// Sets a due timer again, for about kTimerRetryDelay.
  void postpone_timer(const std::string& key);
  /// Runs the parked event or the waiting signal with this key, which is the first of its queue.
  /// The event stays if it interrupts the step.
  Retried retry(const std::string& key, Parked parked);
  /// Removes the pending timer with this key, if there is one.
  void remove_timer(const std::string& key);
  void set_timer(const std::string& key, base::Duration delay, const TraceParent& trace = {});
  void put_timer(const std::string& key, const StoredTimer& timer);
  /// Forgets a workflow that has outlived its retention, if the event is meant for its next run.
  void end_grace_period(const Event& event);
  OpenWait wait_of(const EntityId& workflow) const;

  /// Makes the host's timer fire after at most this time.
  void wake_within(base::Duration delay);
  /// Starts the search for parked events that can run from the beginning.
  void review_parked();
  bool serves(Partition partition) const { return access.serves(slot_of(partition)); }
  /// Returns whether the event is a signal, a cancellation or a reply for an open workflow.
  bool continues_workflow(const Event& event) const;
  ShardUsage usage() const;
  /// Returns whether the step should leave further handlers to the next one.
  bool is_exhausted() const;
  /// Tells observers, and the log, of a handler that has not returned.
  void report_failure(const Message& message, const Outcome& outcome,
                      const std::string& idempotency_key = {});
  void observe(const Observation& observation);
  void log(base::Severity severity, std::string text, base::LogFields fields = {});

  HostState& host;
  HandlerRuns& runs;
  agent::Effects& effects;
  table::Access& access;
  const Rules rules;
  Transaction records;
  // These three become those of `host` when the step commits.
  std::optional<base::Duration> wakes_at;
  std::optional<base::Duration> stamps_at;
  ParkedSearch search;

 private:
  class StepEnvironment;
  /// The members of `host` that keep a line from being logged again.
  struct LogLimits {
    base::Duration warns_of_capacity_at;
    std::set<std::string> large_types;
    TracebackCounts tracebacks;
  };
  /// What a change has done that admit() may still undo.
  struct Tentative {
    std::vector<std::function<void()>> effects;
    std::vector<Message> sends;  // without their numbers
  };

  /// Returns the entity's state with a copy of its tables.
  std::optional<StoredState> state_of(const EntityId& entity) const;
  /// Returns the handler's outcome, or the one that the host gives without running it.
  HandlerResult handle(const Message& message, std::uint64_t arrival);
  /// Returns why the outcome needs a later level; empty if the shard's level suffices.
  std::string level_objection(const Outcome& outcome) const;
  /// Call it before a change of the LogLimits, so that discard() can undo that.
  void save_log_limits();
  /// Has the effect now, or within admit() once the change is admitted.
  template <typename Effect>
  void emit(Effect effect);
  void notify(const std::string& notice);
  void note_refusal(Limit limit);
  /// Applies the outcome of the kept event with this key. Returns false if there is no room.
  bool apply_kept(const std::string& key, const Message& message, const Outcome& outcome);
  /// Returns how long a workflow outlives a short retention, for its queries alone.
  base::Duration grace_period_of(const EntityId& entity) const;
  void remove_timers(const std::string& prefix);
  bool waits_for_room(const Outcome& outcome) const;
  void keep_waiting(const Message& signal, std::uint64_t arrival);
  /// Returns the first sequence number that the sends and tasks have got.
  std::uint64_t write(const Message& message, const Outcome& outcome);
  void write_state(const Event& event, const std::optional<StoredState>& before,
                   const Outcome& outcome, const RunNames& names, const TraceParent& trace);
  void write_entry(const EntityId& entity, const TableChange& change);
  void write_send(const EntityId& from, const Send& send, std::uint64_t sequence, std::uint64_t run,
                  const TraceParent& trace);
  void write_task(const EntityId& entity, const Task& task, std::uint64_t sequence,
                  const TraceParent& trace);
  void write_timer(const EntityId& entity, const TimerChange& timer, const TraceParent& trace);
  void remove_entity(const EntityId& entity);
  void record_failure(Parked& parked, const Outcome& failure);
  /// The group discards a read that has asked for the time, with its lines, and repeats it as a
  /// write.
  bool is_discarded_read() const { return access.is_read() && has_read_time_; }
  base::Duration ask_time(Partition partition);
  /// An operator's step may act on several partitions, and each has a time of its own.
  std::optional<base::Duration> asked_time_of(const Event& event) const;
  /// Returns how often the outcome's traceback has occurred, or 0 if it has none.
  std::uint64_t write_log(const Outcome& outcome, const base::LogFields& fields);
  /// Call it before the outcome is applied, which may end a workflow and its trace.
  base::LogFields fields_of(const Message& message, const Outcome& outcome) const;

  int handlers_ = 0;  // that have finished
  std::optional<Tentative> tentative_;
  bool has_read_time_ = false;
  std::optional<LogLimits> saved_log_limits_;
  std::vector<FailureReport> failures_;  // They are reported when the step commits.
  std::optional<HandlerResult> interruption_;
  std::optional<base::Duration> asked_time_;  // by the current handler, or for its timers
  Partition asked_partition_{};
};

}  // namespace ovid::entities
