#pragma once

// Runs the tasks of one application in a shared worker process, which it keeps alive. The suspects
// of a crash run in further processes, which start on demand (supervision/suspects.hpp).
//
// A thread cannot be killed, so a worker with too many attempts past their timeouts is retired: a
// new worker gets all further attempts, and the old one is killed once it has no other kind left.

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/task_runner.hpp"
#include "runtime/workers/supervision/restarts.hpp"
#include "runtime/workers/supervision/suspects.hpp"
#include "runtime/workers/worker_process.hpp"

namespace ovid::workers {

/// Used on one thread. It borrows the epoll set, which tells when to call work().
class TaskWorker final : public entities::TaskRunner {
 public:
  TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll);

  bool is_ready() const override;
  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override;
  void cancel(const std::string& task_id) override;

  /// No further attempt starts.
  void stop() { is_stopped_ = true; }
  void work(base::Time now);
  base::Time deadline() const;
  /// Returns the restarts of the shared worker.
  const Restarts& restarts() const { return restarts_; }
  /// Returns why some tasks have to wait, each as the rest of a sentence about the worker.
  std::vector<std::string> warnings(base::Time now) const;

 private:
  struct Attempt {
    std::uint64_t order;  // among the starts of all attempts
    std::string name;
    base::Time timeout;
    OnResult on_result;
  };
  struct Worker {
    enum class State : std::uint8_t {
      Current,    // It gets the attempts of its group, which has no other such worker.
      Retired,    // It finishes those that it has.
      Dismissed,  // Its box has killed it, which is no task's fault.
    };
    std::unique_ptr<WorkerProcess> process;
    Suspects::Group group;
    State state = State::Current;
    std::multimap<std::string, Attempt> attempts{};  // by the id of the task
    std::optional<base::Time> pinged{};              // while it has not replied
    base::Time idle_since{};                         // while it is ready and has no attempts
    std::string first_task{};
    bool has_run_others = false;
  };

  void launch(Suspects::Group group, base::Time now);
  /// Returns when each process of a group has started.
  std::vector<base::Time> starts_of_groups() const;
  void send(Worker& worker, const entities::TaskAttempt& attempt, OnResult on_result);
  void note_postponement(const std::string& reason);
  void follow(Worker& worker, base::Time now);
  void review(Worker& worker, base::Time now);
  void ping(Worker& worker, base::Time now);
  void retire(Worker& worker, const std::string& why);
  /// Only a later state counts.
  void enter(Worker& worker, Worker::State state);
  Suspects::Loss loss_of(const Worker& worker) const;
  /// Ends the attempts of a worker whose process is gone.
  void end_attempts(Worker& worker, base::Time now);

  const WorkerProcess::Setup setup_;
  net::Epoll& epoll_;
  Restarts restarts_;
  Restarts group_restarts_;  // follows the processes of groups only until they have greeted
  Suspects suspects_;
  std::list<Worker> workers_;
  std::map<Suspects::Group, Worker*> current_;
  std::uint64_t started_attempts_ = 0;
  base::Time review_at_{};
  std::string postponement_;  // the latest warning, which holds until the following time
  base::Time postponed_until_{};
  base::Time logs_postponement_at_{};
  bool is_stopped_ = false;
};

}  // namespace ovid::workers
