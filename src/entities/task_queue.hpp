#pragma once

// Runs the open tasks of a shard until one attempt of each has returned or was refused, and reports
// that result to the task's partition. A task is in one of these states:
//
//   New         is being added
//   Ready       waits for its turn among the tasks with the same name
//   Running     until an attempt ends, or its timeout passes
//   Failed      the attempt has failed or timed out, which has yet to be logged
//   BackingOff  waits until the failure is reported, and for the time of its next attempt
//   Reporting   has a result, which is repeated until the task has left the outbox
//
// A task goes round from Ready to BackingOff, in this order. An attempt that has timed out may
// still have happened, and its result counts if it is the first, so each of those four states can
// lead to Reporting.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/layout/relay.hpp"
#include "entities/partition_calls.hpp"

namespace ovid::entities {

/// Executes the tasks of one application on one box: in a worker process, or as fakes.
class TaskRunner {
 public:
  using OnResult = std::function<void(TaskResult)>;
  virtual ~TaskRunner() = default;
  /// Calls `on_result` at most once, on the box's thread, and never before it has returned.
  virtual void start(const TaskAttempt& attempt, OnResult on_result) = 0;
};

/// Borrows its arguments. The runner may report results after the queue is destroyed.
class TaskQueue {
 public:
  TaskQueue(const cluster::Relay::Parts& box, PartitionCalls& calls, const Schema& schema,
            TaskRunner& runner)
      : box_(box), calls_(calls), schema_(schema), runner_(runner) {}
  TaskQueue(const TaskQueue&) = delete;
  TaskQueue& operator=(const TaskQueue&) = delete;

  /// The queue must not have the task yet.
  void add(OutboxId id, const OpenTask& open, const TaskProgress& progress);
  /// Forgets the tasks of a partition that the shard no longer serves.
  void forget(Partition partition);
  void work(const table::Table& committed);
  base::Time deadline() const;
  /// Returns the Unix time at which the oldest open task was started, or 0.
  base::Duration oldest(const table::Table& committed) const;

 private:
  enum class State : std::uint8_t { New, Ready, Running, Failed, BackingOff, Reporting };
  struct Entry {
    std::string name;
    base::Duration started;
    std::uint32_t attempts;  // how many have begun
    State state = State::New;
    base::Time due = base::kNever;  // the timeout, or the end of a delay
    TaskResult result{};            // while Failed or Reporting
    std::uint32_t failed_reports = 0;
    base::Time turn{};  // orders it among the ready tasks
  };
  using Rank = std::pair<base::Time, OutboxId>;
  /// The tasks with one name that are in the states Ready and Running.
  struct Pool {
    std::set<Rank> ready{};
    std::set<OutboxId> running{};
  };

  static bool is_legal(State from, State to);
  /// All changes of an entry's state go through here.
  void enter(OutboxId id, Entry& entry, State state, base::Time due = base::kNever);
  /// Takes the task out of its pool and of `due_`, and returns that pool.
  Pool& leave(OutboxId id, const Entry& entry);
  void remove(OutboxId id);
  void start(OutboxId id, const table::Table& committed);
  void ended(OutboxId id, std::uint32_t attempt, TaskResult result);
  void back_off(OutboxId id, Entry& entry);
  void report(OutboxId id, Entry& entry);

  const cluster::Relay::Parts& box_;
  PartitionCalls& calls_;
  const Schema& schema_;
  TaskRunner& runner_;
  std::map<OutboxId, Entry> tasks_;
  std::map<std::string, Pool> pools_;  // by name
  std::set<std::pair<base::Time, OutboxId>> due_;
  std::set<std::pair<base::Duration, OutboxId>> by_age_;
  bool may_start_ = false;
  const std::shared_ptr<TaskQueue*> self_ = std::make_shared<TaskQueue*>(this);  // for the runner
};

}  // namespace ovid::entities
