#pragma once

// Limits the attempts that one shard runs of a task function without a stated concurrency. As in
// congestion control, each timeout lowers the limit by a fraction, and each success adds one, so a
// round of successes doubles it.
//
// A timeout may also mean that one task hangs, or that one of several providers is down. So the
// tasks that have timed out before have a limit of their own, and leave slots for new ones. If
// timeouts show an outage, every task gets its first attempt and its first retry without delay.
// Later retries are exempt from the limit too, but more carefully, since a task may need any number
// of them.
//
// Attempts reports the events, and TaskQueue asks what may start.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "agents/entities/relay/partition_calls.hpp"
#include "replication/cluster/layout/report.hpp"

namespace ovid::entities {

/// A task's class says how many of its attempts have timed out.
enum class TaskClass : std::uint8_t { New, TimedOutOnce, TimedOutAgain };

/// A pure value.
class AdaptiveConcurrency {
 public:
  /// The floor is low, because all shards of a box share one worker.
  static constexpr std::uint32_t kFloor = 2;

  /// A running attempt holds one of these, and returns it once.
  struct Slot {
    OutboxId task;
    std::uint32_t attempt;
    TaskClass task_class;
    base::Time began;
    bool began_at_floor;
  };

  AdaptiveConcurrency(std::uint32_t ceiling, base::Duration timeout);

  TaskClass class_of(OutboxId task) const;
  /// A class of retries that runs no attempt has room, unless the other one has all their slots.
  bool has_room(TaskClass task_class) const;
  /// Returns whether an outage lets a task that has been due since `due` begin without room.
  bool is_exempt(TaskClass task_class, base::Time due) const;
  /// Returns until when a task waits for the late result of its attempt, if it does.
  std::optional<base::Time> awaits_until(OutboxId task) const;
  /// Returns whether a lowered limit has made a task wait, and the limits have yet to recover.
  bool is_throttled() const { return is_throttled_; }
  cluster::TaskConcurrency limits() const;
  base::Time deadline() const { return overdue_.empty() ? base::kNever : overdue_.front().until; }

  /// The task's class must have room, unless the task is exempt.
  Slot begin(OutboxId task, std::uint32_t attempt, base::Time now);
  void succeed(const Slot& slot, base::Time now);
  void time_out(const Slot& slot, base::Time now);
  /// Ends an attempt that says nothing about the load, such as one that has thrown.
  void release(const Slot& slot);
  /// Notes that an attempt no longer runs. Returns whether it was overdue.
  bool note_exit(OutboxId task, std::uint32_t attempt);
  void forget(OutboxId task) { timed_out_.erase(task); }
  /// Notes that a task of this class waits for room. Returns whether throttling begins with that.
  bool note_waiting(TaskClass task_class);
  /// Call it before each round of starts, and at the deadline.
  void update(bool has_new_tasks, base::Time now, base::Duration wall_clock);

 private:
  struct Window {
    double limit;  // from kFloor to the ceiling
    std::uint32_t running = 0;

    std::uint32_t slots() const { return static_cast<std::uint32_t>(limit); }
  };
  /// Counts the timeouts of one class that the load does not explain.
  struct OutageEvidence {
    std::uint32_t at_floor = 0;   // since the latest success that resets it
    std::uint32_t overtaken = 0;  // by a quick success
  };
  /// An attempt that runs past its timeout may still be using the processor. It therefore takes a
  /// slot of the retries for one more timeout, after which it is assumed to hang.
  struct Overdue {
    OutboxId task;
    std::uint32_t attempt;
    base::Time until;
  };

  Window& window_of(TaskClass task_class) { return task_class == TaskClass::New ? new_ : retries_; }
  bool is_recent(std::optional<base::Time> time) const;
  void set_limit(Window& window, double limit) const;
  void lower_limits(const Slot& slot, base::Time now);
  void look_for_outage(const Slot& slot, bool is_overtaken);

  double ceiling_;
  base::Duration timeout_;
  Window new_{ceiling_};
  Window retries_{ceiling_};
  std::uint32_t later_retries_ = 0;              // the running attempts of the class TimedOutAgain
  std::map<OutboxId, TaskClass> timed_out_;      // the open tasks that are not New
  std::deque<Overdue> overdue_;                  // ordered by `until`
  base::Time quick_start_ = base::Time::min();   // the latest start of a quick success
  base::Duration unloaded_duration_ = timeout_;  // of the latest success at the floor
  OutageEvidence new_evidence_;
  OutageEvidence retry_evidence_;
  bool exempts_retries_ = false;  // from an outage until the next success
  // The latest start of an attempt of the class TimedOutOnce.
  base::Time first_retry_start_ = base::Time::min();
  // The latest end of a retry that has needed over half of its timeout to succeed.
  std::optional<base::Time> slow_retry_end_;
  // The latest time at which a retry has waited for room, and the time since which that has gone on
  // without a long break.
  std::optional<base::Time> retry_waited_at_;
  base::Time backlog_since_{};
  // The two clocks at the latest update.
  base::Time now_{};
  base::Duration wall_clock_{};
  // The shortest duration so far. A success is quick unless it takes much longer. Those below a
  // quarter of the timeout do not lower it, since they may have skipped the work.
  base::Duration usual_duration_ = timeout_ / 5 * 3;
  // The growth of a limit for each slow success. It halves whenever such growth has ended at the
  // floor again, as it does while other shards fill the worker.
  double slow_step_ = 1;
  bool has_grown_slowly_ = false;
  bool is_throttled_ = false;
};

}  // namespace ovid::entities
