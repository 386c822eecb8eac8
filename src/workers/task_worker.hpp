#pragma once

// Runs the tasks of one application in a worker process, which it keeps alive.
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

#include "entities/task_runner.hpp"
#include "workers/supervision/restarts.hpp"
#include "workers/worker_process.hpp"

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
  const Restarts& restarts() const { return restarts_; }
  /// Returns why some tasks have to wait, each as the rest of a sentence about the worker.
  std::vector<std::string> warnings(base::Time now) const;

 private:
  struct Attempt {
    base::Time timeout;
    OnResult on_result;
  };
  struct Worker {
    std::unique_ptr<WorkerProcess> process;
    std::multimap<std::string, Attempt> attempts{};  // by the id of the task
    std::optional<base::Time> pinged{};              // while it has not replied
  };

  void send(Worker& worker, const entities::TaskAttempt& attempt, OnResult on_result);
  void note_postponement(const std::string& reason);
  void review(Worker& worker, base::Time now);
  void retire(const std::string& why);

  const WorkerProcess::Setup setup_;
  net::Epoll& epoll_;
  Restarts restarts_;
  std::list<Worker> workers_;
  Worker* current_ = nullptr;  // The others are retired.
  base::Time review_at_{};
  std::string postponement_;  // the latest warning, which holds until the following time
  base::Time postponed_until_{};
  base::Time logs_postponement_at_{};
  bool is_stopped_ = false;
};

}  // namespace ovid::workers
