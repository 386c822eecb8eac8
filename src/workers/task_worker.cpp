#include "workers/task_worker.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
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
constexpr std::size_t kTracebackBytesMax = std::size_t{64} << 10;
constexpr base::Duration kPostponementWarningTime = 4 * kPostponement;
constexpr std::chrono::minutes kPostponementLogInterval{1};

}  // namespace

TaskWorker::TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll)
    : setup_(std::move(setup)), epoll_(epoll), restarts_(kTaskWorkerRestartDelayMax, setup_.log) {}

bool TaskWorker::is_ready() const {
  return !is_stopped_ && current_ && current_->process->lifecycle().is_ready();
}

bool TaskWorker::start(const entities::TaskAttempt& attempt, OnResult on_result) {
  if (!is_ready()) return false;
  send(*current_, attempt, std::move(on_result));
  return true;
}

void TaskWorker::cancel(const std::string& task_id) {
  // The library of 0.5.0 replies with an error, and lets the attempt go on.
  for (Worker& worker : workers_)
    if (worker.attempts.contains(task_id))
      worker.process->request({{"type", "cancel"}, {"task_id", task_id}},
                              [](const nlohmann::json&) {});
}

std::vector<std::string> TaskWorker::warnings(base::Time now) const {
  std::vector<std::string> warnings;
  if (now < postponed_until_) warnings.push_back(postponement_);
  return warnings;
}

base::Time TaskWorker::deadline() const {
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
  for (Worker& worker : workers_) worker.process->work(now);
  if (now >= review_at_) {
    review_at_ = now + kWorkerReviewInterval;
    for (Worker& worker : workers_) review(worker, now);
  }
  if (current_) restarts_.follow(current_->process->lifecycle(), now);
  workers_.remove_if([&](const Worker& worker) {
    const Lifecycle::Ending* ending = worker.process->lifecycle().ending();
    if (!ending) return false;
    for (const auto& [id, attempt] : worker.attempts)
      attempt.on_result({TaskResult::End::Interrupted,
                         "interrupted, but may have happened: the task worker " + ending->why});
    if (&worker == current_) current_ = nullptr;
    return true;
  });
}

void TaskWorker::send(Worker& worker, const entities::TaskAttempt& attempt, OnResult on_result) {
  const auto place = worker.attempts.emplace(
      attempt.id, Attempt{net::now() + attempt.timeout, std::move(on_result)});
  // The relay logs the same attempts, with the first line of their error.
  const bool logs = std::has_single_bit(attempt.number);
  const auto on_reply = [this, &worker, place, logs](const nlohmann::json& reply) {
    TaskResult result = task_result_in(reply, setup_.program.checks_json);
    if (const auto trace = reply.find("traceback");
        logs && trace != reply.end() && trace->is_string()) {
      std::istringstream lines(base::truncated(trace->get<std::string>(), kTracebackBytesMax));
      for (std::string line; std::getline(lines, line);) setup_.log(base::Severity::Warning, line);
    }
    if (result.end == TaskResult::End::Interrupted) note_postponement(result.text);
    worker.attempts.extract(place).mapped().on_result(std::move(result));
  };
  worker.process->request(task_request("task", attempt), on_reply);
}

void TaskWorker::note_postponement(const std::string& reason) {
  const base::Time now = net::now();
  postponement_ = "postpones tasks: " + base::on_one_line(reason);
  postponed_until_ = now + kPostponementWarningTime;
  if (now < logs_postponement_at_) return;
  logs_postponement_at_ = now + kPostponementLogInterval;
  setup_.log(base::Severity::Warning, postponement_);
}

void TaskWorker::review(Worker& worker, base::Time now) {
  const auto hung = static_cast<std::size_t>(std::ranges::count_if(
      worker.attempts, [now](const auto& each) { return now >= each.second.timeout; }));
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
