#pragma once

// Runs the tasks of one application in a worker process, which it keeps alive.
//
// A thread cannot be killed, so a worker with too many attempts past their timeouts is retired: a
// new worker gets all further attempts, and the old one is killed once it has no other kind left.

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "entities/task_runner.hpp"
#include "workers/supervision/restarts.hpp"
#include "workers/worker_process.hpp"

namespace ovid::workers {

/// Used on one thread. It borrows the epoll set, which tells when to call work().
class TaskWorker final : public entities::TaskRunner {
 public:
  TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll);

  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override;
  void work(base::Time now);
  base::Time deadline() const;
  const Restarts& restarts() const { return restarts_; }

 private:
  struct Attempt {
    base::Time timeout;
    OnResult on_result;
  };
  struct Worker {
    std::unique_ptr<WorkerProcess> process;
    std::list<Attempt> attempts{};
    std::optional<base::Time> pinged{};  // while it has not replied
  };

  bool is_ready() const { return current_ && current_->process->lifecycle().is_ready(); }
  void dispatch(base::Time now);
  void send(const entities::TaskAttempt& attempt, Attempt open);
  void review(Worker& worker, base::Time now);
  void retire(const std::string& why);

  const WorkerProcess::Setup setup_;
  net::Epoll& epoll_;
  Restarts restarts_;
  std::list<Worker> workers_;
  Worker* current_ = nullptr;                                       // The others are retired.
  std::vector<std::pair<entities::TaskAttempt, Attempt>> waiting_;  // for a worker that is ready
  base::Time review_at_{};
};

}  // namespace ovid::workers
