#pragma once

// Runs the tasks of one application in a worker process, which it keeps alive.
//
// A thread cannot be killed, so a worker with too many attempts past their timeouts is retired: a
// new worker gets all further attempts, and the old one is killed once it has no other kind left.

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "entities/task_queue.hpp"

#include "server/worker/worker_process.hpp"

namespace ovid::app {

/// Used on the loop's thread. It borrows the epoll set, which tells when to call work().
class TaskWorker final : public entities::TaskRunner {
 public:
  TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll)
      : setup_(std::move(setup)), epoll_(epoll) {}

  void start(const entities::TaskAttempt& attempt, OnResult on_result) override;
  void work(base::Time now);
  base::Time deadline() const;

  /// Returns whether any worker has had the code of the box.
  bool has_started() const { return has_started_; }
  /// Returns why the latest worker could not start, as the rest of a sentence about it; or nothing.
  const std::string& obstacle() const { return obstacle_; }

 private:
  struct Attempt {
    base::Time timeout;
    OnResult on_result;
  };
  struct Worker {
    Worker(const WorkerProcess::Setup& setup, net::Epoll& epoll, base::Time now)
        : process(setup, epoll, now), started(now) {}

    WorkerProcess process;
    const base::Time started;
    std::list<Attempt> attempts;
    std::optional<base::Time> pinged;  // while it has not replied
  };

  void spawn(base::Time now);
  /// Notes that the current worker has ended, or could not be created.
  void schedule_restart(const std::string& why, bool has_greeted, base::Time now);
  void dispatch(base::Time now);
  void send(const entities::TaskAttempt& attempt, Attempt open);
  void review(Worker& worker, base::Time now);
  void retire(const std::string& why);

  const WorkerProcess::Setup setup_;
  net::Epoll& epoll_;
  std::list<Worker> workers_;
  Worker* current_ = nullptr;                                       // The others are retired.
  std::vector<std::pair<entities::TaskAttempt, Attempt>> waiting_;  // for a worker that is ready
  base::Time restart_at_{};
  base::Time review_at_{};
  std::uint32_t failures_ = 0;  // of workers that have not lived long
  bool has_started_ = false;
  std::string obstacle_;
};

}  // namespace ovid::app
