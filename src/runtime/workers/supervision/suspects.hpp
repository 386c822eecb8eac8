#pragma once

// Finds the tasks that end their worker, without any I/O. Tasks share one process, so its death
// blames none of them, and makes each a suspect. Suspects run apart in groups, each with a process
// of its own, and every further death splits a group. Only the death of a process that has run one
// task is that task's crash.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::workers {

/// Used on one thread, for one application on one box. Its owner runs the processes.
class Suspects {
 public:
  /// The tasks of a group may share a process. No number is used for two groups.
  using Group = std::uint64_t;
  static constexpr Group kShared = 0;
  /// A task that has lost so many processes runs alone.
  static constexpr std::uint32_t kInterruptionsMax = 4;
  /// This limits the processes of groups that are younger than kLongRun.
  static constexpr std::size_t kYoungProcessesMax = 8;
  static constexpr std::chrono::seconds kLongRun{30};
  /// This limits all processes of groups.
  static constexpr std::size_t kProcessesMax = 16;

  struct Task {
    std::string id;
    std::string name;
  };
  /// A process that has died by itself, or has stopped responding.
  struct Loss {
    Group group = kShared;
    std::vector<Task> running{};    ///< in the order of their starts
    bool has_run_one_task = false;  ///< in its whole life
    bool was_signalled = false;     ///< It has got a signal that may have come from outside.
    std::size_t processes = 0;      ///< how many other processes of groups there are
  };

  /// Returns where the attempt has to run.
  Group group_of(const entities::TaskAttempt& attempt, base::Time now);
  /// Returns whether a process for a group of tasks with this name may start now, and if so counts
  /// it as started. `processes` has the start of each existing process of a group.
  bool admit(const std::string& name, std::span<const base::Time> processes, base::Time now);
  /// Returns whether the process of a group stays, after it has had no attempt for this long.
  bool keeps_idle(Group group, base::Duration idle, base::Time now) const;
  /// Regroups the tasks of a process that has died. Returns whether it is the crash of its task.
  bool blame(const Loss& death, base::Time now);
  /// Regroups the tasks of a process, and blames none.
  void split(const Loss& loss, base::Time now);
  /// For a task that has left the outbox, or whose attempt has ended without a death.
  void clear(const std::string& id) { suspects_.erase(id); }
  /// Forgets the suspects that have not been offered for long, as after the loss of their shard.
  void expire(base::Time now);
  std::size_t size() const { return suspects_.size(); }

 private:
  struct Suspect {
    Group group = kShared;
    std::uint32_t interruptions = 0;
    bool is_alone = false;       // No other task has its group, and that stays so.
    bool was_signalled = false;  // while it ran alone
    base::Time expiry{};
  };
  /// What is known of all tasks with one name.
  struct Kind {
    Group own_group = kShared;  // for its new tasks; set if it has recently ended a group's process
    base::Time admitted{};      // orders the latest start of a process for it among all others
    base::Time waits_until{};   // It counts as waiting for a process until then.
  };

  void isolate(Suspect& suspect);

  std::map<std::string, Suspect> suspects_;  // by id
  std::map<std::string, Kind> kinds_;        // by name
  Group last_group_ = kShared;
  base::Time paced_until_{};         // the end of all starts so far, had they kept their interval
  std::uint32_t shared_deaths_ = 0;  // since the latest calm period
  base::Time calm_at_{};
};

}  // namespace ovid::workers
