#include "workers/task_worker.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <sstream>

#include <fmt/format.h>

#include "drivers/net/now.hpp"
#include "workers/worker_messages.hpp"

namespace ovid::workers {
namespace {

using entities::TaskResult;

constexpr std::size_t kHungAttemptsMax = 64;
constexpr std::size_t kRetiredWorkersMax = 3;
constexpr std::chrono::seconds kTaskWorkerRestartDelayMax{30};
constexpr std::chrono::seconds kWorkerPingTimeout{5};
constexpr std::chrono::milliseconds kWorkerReviewInterval{500};

}  // namespace

TaskWorker::TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll)
    : setup_(std::move(setup)), epoll_(epoll), restarts_(kTaskWorkerRestartDelayMax, setup_.log) {}

bool TaskWorker::start(const entities::TaskAttempt& attempt, OnResult on_result) {
  waiting_.emplace_back(attempt, Attempt{net::now() + attempt.timeout, std::move(on_result)});
  return true;
}

base::Time TaskWorker::deadline() const {
  if (!waiting_.empty() && (is_ready() || !restarts_.obstacle().empty())) return {};
  base::Time next = current_ ? base::kNever : restarts_.due();
  for (const Worker& worker : workers_) {
    next = std::min(next, worker.process->deadline());
    if (!worker.attempts.empty()) next = std::min(next, review_at_);
  }
  return next;
}

void TaskWorker::work(base::Time now) {
  const auto create = [&] { return std::make_unique<WorkerProcess>(setup_, &epoll_, now); };
  if (!current_ && now >= restarts_.due())
    if (auto process = restarts_.launch(create, now))
      current_ = &workers_.emplace_back(Worker{std::move(process)});
  dispatch(now);
  for (Worker& worker : workers_) worker.process->work(now);
  if (now >= review_at_) {
    review_at_ = now + kWorkerReviewInterval;
    for (Worker& worker : workers_) review(worker, now);
  }
  if (current_) restarts_.follow(current_->process->lifecycle(), now);
  workers_.remove_if([&](const Worker& worker) {
    const Lifecycle::Ending* ending = worker.process->lifecycle().ending();
    if (!ending) return false;
    for (const Attempt& attempt : worker.attempts)
      attempt.on_result({TaskResult::End::Failed,
                         "interrupted, but may have happened: the task worker " + ending->why});
    if (&worker == current_) current_ = nullptr;
    return true;
  });
}

void TaskWorker::dispatch(base::Time now) {
  if (!is_ready() && restarts_.obstacle().empty()) return;
  for (auto& [attempt, open] : std::exchange(waiting_, {})) {
    if (!is_ready())
      open.on_result({TaskResult::End::Failed, "not run: the task worker " + restarts_.obstacle()});
    else if (now < open.timeout)  // Otherwise the relay has given up on this attempt.
      send(attempt, std::move(open));
  }
}

void TaskWorker::send(const entities::TaskAttempt& attempt, Attempt open) {
  std::list<Attempt>& attempts = current_->attempts;
  const auto place = attempts.insert(attempts.end(), std::move(open));
  // The relay logs the same attempts, with the first line of their error.
  const bool logs = std::has_single_bit(attempt.number);
  const auto on_reply = [this, &attempts, place, logs](const nlohmann::json& reply) {
    TaskResult result = task_result_in(reply);
    std::istringstream lines(logs ? reply.value("traceback", "") : "");
    for (std::string line; std::getline(lines, line);) setup_.log(base::Severity::Warning, line);
    place->on_result(std::move(result));
    attempts.erase(place);
  };
  current_->process->request(task_request("task", attempt), on_reply);
}

void TaskWorker::review(Worker& worker, base::Time now) {
  const auto hung = static_cast<std::size_t>(std::ranges::count_if(
      worker.attempts, [now](const Attempt& attempt) { return now >= attempt.timeout; }));
  if (&worker == current_ && is_ready()) {
    if (hung >= kHungAttemptsMax) {
      retire(fmt::format("has {} attempts that have timed out", hung));
    } else if (worker.pinged && now >= *worker.pinged + kWorkerPingTimeout) {
      retire(fmt::format("has not responded for {} s", kWorkerPingTimeout.count()));
    } else if (hung > 0 && !worker.pinged) {
      // One attempt may block the whole process, for example by holding Python's interpreter lock.
      worker.pinged = now;
      worker.process->request({{"type", "ping"}},
                              [&worker](const nlohmann::json&) { worker.pinged.reset(); });
    }
  }
  if (&worker != current_ && hung == worker.attempts.size())
    worker.process->kill({Lifecycle::Cause::Rejection, "was replaced"});
}

void TaskWorker::retire(const std::string& why) {
  setup_.log(base::Severity::Warning, why + ", and is replaced");
  // The oldest workers stay, so that their long attempts can finish.
  if (workers_.size() > kRetiredWorkersMax)
    current_->process->kill({Lifecycle::Cause::Rejection, "was replaced"});
  current_ = nullptr;
}

}  // namespace ovid::workers
