#pragma once

// Finds the tasks that end their worker, without any I/O. Tasks share one process, so its death
// blames none of them, and makes each a suspect. Suspects run apart in groups, each with a process
// of its own, and every further death splits a group. Only the death of a process that has run one
// task is that task's crash.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::workers {

/// Used on one thread, for one application on one box. Its owner runs the processes.
class Suspects {
 public:
  /// The tasks of a group may share a process. A newer group has a higher number.
  using Group = std::uint64_t;
  static constexpr Group kShared = 0;
  /// A task that has lost so many processes runs alone.
  static constexpr std::size_t kInterruptionsMax = 4;
  /// This limits the processes of all groups but the shared one.
  static constexpr std::size_t kProcessesMax = 16;

  struct Task {
    std::string id;
    std::string name;
  };
  /// A process that has died by itself, or that its box takes away from a group.
  struct Loss {
    Group group = kShared;
    std::vector<Task> running{};    ///< in the order of their starts
    bool has_run_one_task = false;  ///< in its whole life
    bool was_signalled = false;     ///< It has got a signal that may have come from outside.
    std::size_t processes = 0;      ///< how many count towards kProcessesMax
  };

  /// Returns where the attempt has to run.
  Group group_of(const entities::TaskAttempt& attempt, base::Time now);
  bool has_tasks(Group group, base::Time now) const;
  /// Notes that a task with this name waits, because its group has no process.
  void enqueue(Group group, const std::string& name);
  bool has_queue() const { return !queue_.empty(); }
  /// Returns the group whose process is to start next: the oldest of the next name in turn. So a
  /// function whose tasks all crash delays the others only briefly.
  Group dequeue();
  /// Regroups the tasks of a process that has died. Returns whether it is the crash of its task.
  bool blame(const Loss& death, base::Time now);
  /// Regroups the tasks of a process, and blames none.
  void split(const Loss& loss, base::Time now);
  /// For a task that has left the outbox, or whose attempt has ended without a death.
  void clear(const std::string& id) { suspects_.erase(id); }
  /// Forgets the suspects that have not been offered for long, as after the loss of their shard.
  void expire(base::Time now);

 private:
  struct Suspect {
    Group group = kShared;
    std::size_t interruptions = 0;  // From kInterruptionsMax on, no other task has its group.
    bool was_signalled = false;     // while it ran alone
    base::Time expiry{};
  };

  std::map<std::string, Suspect> suspects_;       // by id
  std::map<std::string, std::set<Group>> queue_;  // by name; no set is empty
  std::string served_;                            // the name that has had the latest turn
  Group last_group_ = kShared;
  // The next two describe the deaths since the latest calm period.
  std::size_t shared_deaths_ = 0;
  std::map<std::string, Group> isolated_;  // for new tasks whose name has ended a group's process
  base::Time calm_at_{};
};

}  // namespace ovid::workers
