#pragma once

// Starts the worker processes of one role, and decides when to start the next one.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "workers/worker_process.hpp"

namespace ovid::workers {

/// The base of TaskWorker and HandlerWorker. Used on one thread. It borrows the epoll set, if there
/// is one, which tells when to call work().
class WorkerKeeper {
 public:
  WorkerKeeper(const WorkerKeeper&) = delete;
  WorkerKeeper& operator=(const WorkerKeeper&) = delete;
  virtual ~WorkerKeeper() = default;

  virtual void work(base::Time now) = 0;
  virtual base::Time deadline() const = 0;

  /// Returns whether any worker has had the expected code.
  bool has_started() const { return has_started_; }
  /// Returns why the latest worker could not start, as the rest of a sentence about it; or nothing.
  const std::string& obstacle() const { return obstacle_; }
  /// Returns whether the obstacle is that the program has changed.
  bool has_found_other_code() const { return has_found_other_code_; }

 protected:
  WorkerKeeper(WorkerProcess::Setup setup, net::Epoll* epoll)
      : setup_(std::move(setup)), epoll_(epoll) {}

  base::Time restart_at() const { return restart_at_; }
  /// Returns null if the process cannot be created, which is then the obstacle.
  std::unique_ptr<WorkerProcess> spawn(base::Time now);
  /// Call it for the current process, after each of its work().
  void follow(const WorkerProcess& process, base::Time now);
  void log(base::Severity severity, std::string_view text) const { setup_.log(severity, text); }

 private:
  void schedule_restart(const std::string& why, bool can_start, base::Time now);

  const WorkerProcess::Setup setup_;
  net::Epoll* const epoll_;
  base::Time restart_at_{};
  std::uint32_t failures_ = 0;            // of workers that have not lived long
  std::uint32_t interrupted_starts_ = 0;  // in a row
  bool has_started_ = false;
  bool has_found_other_code_ = false;
  std::string obstacle_;
};

}  // namespace ovid::workers
