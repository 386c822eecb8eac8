#pragma once

// Decides when the open tasks of a shard get their attempts. The state of a task follows from its
// committed records (task_steps.hpp) and from the attempts that are under way. One function,
// review(), derives it again whenever one of those may have changed.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "agents/entities/relay/attempts.hpp"
#include "agents/entities/relay/task_turns.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::entities {

/// Borrows its arguments.
class TaskQueue {
 public:
  using View = cluster::Relay::View;

  TaskQueue(const cluster::Relay::Parts& box, PartitionCalls& calls, const Schema& schema,
            Attempts& attempts)
      : box_(box), calls_(calls), schema_(schema), attempts_(attempts) {}
  TaskQueue(const TaskQueue&) = delete;
  TaskQueue& operator=(const TaskQueue&) = delete;

  /// The queue must not have the task yet.
  void add(OutboxId id, const OpenTask& open);
  /// Forgets the tasks of a partition that the shard no longer serves.
  void forget(Partition partition);
  void work(const View& shard);
  base::Time deadline() const;
  /// Returns the Unix time at which the oldest open task that is not parked was started, or 0.
  base::Duration oldest(const table::Table& committed) const;
  std::size_t parked() const { return parked_; }
  std::map<std::string, cluster::TaskConcurrency> throttled() const;

 private:
  enum class State : std::uint8_t {
    Waiting,   ///< for its next review, for example at the end of a back-off
    Ready,     ///< for its turn among the tasks with the same name
    Busy,      ///< This relay has an unsettled attempt.
    Held,      ///< A former leader has one.
    Parked,    ///< until an operator retries it
    Expiring,  ///< The shard is being asked to let it give up.
  };
  struct Entry {
    std::string name;
    std::string index;  // its key in Space::TaskIndex
    std::string task_id;
    base::Duration started;
    base::Time added;            // to this queue
    std::uint32_t attempts = 0;  // that have begun, as far as this relay knows
    bool was_offered = false;    // to the runner
    State state = State::Waiting;
    base::Time due = base::kNever;   // of its next review
    base::Time turn = base::kNever;  // its place in its queue
    std::optional<base::Time> held_until{};
    ReadyQueueId queue{};  // constant while it is ready
  };
  /// The tasks with one name that are in the states Ready and Held.
  struct Pool {
    std::map<ReadyQueueId, TaskTurns> ready{};
    std::size_t held = 0;
    std::shared_ptr<AdaptiveConcurrency> limit{};  // null if the concurrency is stated
  };
  /// The shard's elapsed time, as it was at `seen_at` by the clock of this box.
  struct Clock {
    base::Duration elapsed{};
    base::Time seen_at{};
  };

  /// All changes of an entry's state go through here.
  void enter(OutboxId id, Entry& entry, State state, base::Time due = base::kNever);
  void remove(OutboxId id);
  /// Does nothing if the queue does not have the task.
  void review(OutboxId id, const View& shard);
  /// Puts a task that has been due since `due` into its queue, unless it awaits a late result.
  void enqueue(OutboxId id, Entry& entry, bool has_run, base::Time due, base::Time expiry);
  void request_expiries();
  /// Returns when the time of a partition reaches `time`, by the clock of this box.
  base::Time when(base::Duration time, Partition partition, const View& shard) const;
  void follow(const View& shard);
  void sweep(const View& shard);
  /// Returns the next task of the queue that uses the least, among the queues that the adaptive
  /// limit has room for.
  std::optional<OutboxId> next_in(const std::string& name, Pool& pool);
  void start_ready(const View& shard);
  void start(OutboxId id, const View& shard);

  const cluster::Relay::Parts& box_;
  PartitionCalls& calls_;
  const Schema& schema_;
  Attempts& attempts_;
  std::map<OutboxId, Entry> tasks_;
  std::map<std::string, Pool> pools_;  // by name
  std::set<std::pair<base::Time, OutboxId>> due_;
  std::set<std::pair<base::Duration, OutboxId>> by_age_;  // without the parked tasks
  std::size_t parked_ = 0;
  std::set<OutboxId> claimed_;     // by former leaders
  std::deque<OutboxId> expiring_;  // those without a request yet
  std::size_t open_expiries_ = 0;
  std::optional<Clock> clock_;
  base::Time poll_at_ = base::kNever;  // while the runner is not ready
  // The state of the sweep. Steps cancel, drop and retry tasks without telling the relay, so it
  // looks at all of them in turn after each change.
  std::uint64_t changes_ = 0;
  std::size_t unswept_ = 0;
  OutboxId sweep_from_{};
  base::Time sweep_at_{};
};

}  // namespace ovid::entities
