#pragma once

// Runs the tasks of one application in a shared worker process, which it keeps alive. The suspects
// of a crash run in further processes, which start on demand (suspects.hpp).
//
// A thread cannot be killed, so a worker with too many attempts past their timeouts is retired: a
// new worker gets all further attempts, and the old one is ended once it has no other kind left.

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/workers/supervision/restarts.hpp"
#include "runtime/workers/supervision/suspects.hpp"

namespace ovid::workers {

/// Used on one thread.
class TaskWorker final : public entities::TaskRunner {
 public:
  struct Parts {
    std::function<base::Time()> now;
    /// May throw std::runtime_error.
    std::function<std::unique_ptr<TaskProcess>(base::Time)> launch;
    WorkerLog log;
    /// If set, gets each attempt that has crashed, with the stored name of its task.
    std::function<void(entities::FailureReport)> on_crash{};
  };

  explicit TaskWorker(Parts parts);

  bool is_ready() const override;
  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override;
  void cancel(const std::string& task_id) override;
  void time_out(const std::string& task_id, std::uint32_t attempt) override;

  /// No further attempt starts.
  void stop() { is_stopped_ = true; }
  /// Call it when a process has sent or printed something, and at the deadline.
  void work(base::Time now);
  base::Time deadline() const;
  /// Returns the restarts of the shared worker.
  const Restarts& restarts() const { return restarts_; }
  /// Returns why some tasks have to wait, each as the rest of a sentence about the worker.
  std::vector<std::string> warnings(base::Time now) const;

 private:
  struct Attempt {
    Suspects::Task task;
    base::Time start;
    base::Time timeout;
    OnResult on_result;
    entities::EntityId entity;
    std::uint32_t number;
  };
  struct Worker {
    enum class State : std::uint8_t {
      Current,    // It gets the attempts of its group, which has no other such worker.
      Retired,    // It finishes those that it has.
      Dismissed,  // Its box has ended it, which is no task's fault.
    };
    std::unique_ptr<TaskProcess> process;
    Suspects::Group group;
    State state = State::Current;
    std::list<Attempt> attempts{};       // in the order of their starts
    std::optional<base::Time> pinged{};  // while it has not replied
    base::Time answered{};               // when it has greeted, or has last ended an attempt
    base::Time needed{};  // when it was last busy, or its suspect may have lacked a slot
    std::string first_task{};
    bool has_run_others = false;
  };

  std::size_t group_processes() const;
  bool has_attempt_from(base::Time latest_start) const;
  void launch(Suspects::Group group, base::Time now);
  void note_postponement(const std::string& reason);
  void follow(Worker& worker, base::Time now);
  /// `needs_room` says that a group waits, and that no further process may start. A worker that
  /// gives way clears it.
  void review(Worker& worker, bool& needs_room, base::Time now);
  void replace(Worker& worker, const std::string& why);
  void enter(Worker& worker, Worker::State state);
  Suspects::Loss loss_of(const Worker& worker) const;
  /// Ends the attempts of a worker whose process is gone.
  void end_attempts(Worker& worker, base::Time now);

  const Parts parts_;
  Restarts restarts_;
  Restarts group_restarts_;  // follows the processes of groups only until they have greeted
  Suspects suspects_;
  std::list<Worker> workers_;
  std::map<Suspects::Group, Worker*> current_;
  base::Time review_at_{};
  std::string postponement_;  // the latest warning, which holds until the following time
  base::Time postponed_until_{};
  base::Time logs_postponement_at_{};
  bool is_stopped_ = false;
};

}  // namespace ovid::workers
