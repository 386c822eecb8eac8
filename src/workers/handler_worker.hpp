#pragma once

// Runs the handlers of one application in a worker process, one request at a time. Since a worker
// keeps nothing, a request that loses its process is repeated in the next one.

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "workers/worker_keeper.hpp"

namespace ovid::workers {

class HandlerWorker final : public WorkerKeeper {
 public:
  /// Counts from when a process gets the request.
  static constexpr std::chrono::seconds kDeadline{10};

  /// Gets the reply; an `error` if the request has exceeded the deadline, or keeps ending its
  /// process; or null if it has not run, because of the obstacle(). It must not throw.
  using OnAnswer = std::function<void(nlohmann::json&)>;

  HandlerWorker(WorkerProcess::Setup setup, net::Epoll* epoll)
      : WorkerKeeper(std::move(setup), epoll) {}

  /// Only work() and wait() call `on_answer`, and at most once.
  void submit(nlohmann::json request, OnAnswer on_answer);
  /// Works until no request is left, or `until`.
  void wait(base::Time until);
  bool is_busy() const { return !queue_.empty(); }
  /// Returns whether a request would begin at once.
  bool is_idle() const { return queue_.empty() && process_ && process_->is_ready(); }

  void work(base::Time now) override;
  base::Time deadline() const override;

 private:
  struct Request {
    nlohmann::json fields;
    OnAnswer on_answer;
    int crashes = 0;
    int interruptions = 0;
  };

  void dispatch(base::Time now);
  void answer(nlohmann::json& reply);
  void fail(const std::string& error);
  void lose_process();

  std::unique_ptr<WorkerProcess> process_;
  std::deque<Request> queue_;
  std::optional<base::Time> due_;  // of the first request, while the process has it
  base::Time worked_at_{};
};

}  // namespace ovid::workers
