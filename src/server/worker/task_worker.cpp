#include "server/worker/task_worker.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include "drivers/net/now.hpp"

namespace ovid::app {
namespace {

using entities::TaskResult;

constexpr std::size_t kHungAttemptsMax = 64;
constexpr std::size_t kRetiredWorkersMax = 3;
constexpr std::chrono::seconds kWorkerPingTimeout{5};
constexpr std::chrono::milliseconds kWorkerReviewInterval{500};
constexpr std::chrono::milliseconds kFirstWorkerRestartDelay{100};
/// A task that kills its worker is repeated, and must not keep the other tasks waiting for long.
constexpr std::chrono::seconds kCrashedWorkerRestartDelayMax{1};
constexpr std::chrono::seconds kWorkerRestartDelayMax{30};
constexpr std::chrono::seconds kStableWorkerAge{10};

TaskResult task_result_in(const nlohmann::json& reply) {
  if (reply.contains("result")) return {TaskResult::End::Returned, reply.at("result")};
  if (reply.contains("refusal")) return {TaskResult::End::Refused, reply.at("refusal")};
  return {TaskResult::End::Failed, reply.at("error")};
}

}  // namespace

void TaskWorker::start(const entities::TaskAttempt& attempt, OnResult on_result) {
  waiting_.emplace_back(attempt, Attempt{net::now() + attempt.timeout, std::move(on_result)});
}

base::Time TaskWorker::deadline() const {
  const bool is_ready = current_ && current_->process.is_ready();
  if (!waiting_.empty() && (is_ready || !obstacle_.empty())) return {};
  base::Time next = current_ ? base::kNever : restart_at_;
  for (const Worker& worker : workers_) {
    next = std::min(next, worker.process.deadline());
    if (!worker.attempts.empty()) next = std::min(next, review_at_);
  }
  return next;
}

void TaskWorker::work(base::Time now) {
  if (!current_ && now >= restart_at_) spawn(now);
  dispatch(now);
  for (Worker& worker : workers_) worker.process.work(now);
  if (current_ && current_->process.has_greeted()) {
    has_started_ = true;
    if (!std::exchange(obstacle_, {}).empty()) setup_.log(base::Severity::Info, "has started");
  }
  if (now >= review_at_) {
    review_at_ = now + kWorkerReviewInterval;
    for (Worker& worker : workers_) review(worker, now);
  }
  workers_.remove_if([&](const Worker& worker) {
    const std::optional<std::string>& end = worker.process.end();
    if (!end) return false;
    for (const Attempt& attempt : worker.attempts)
      attempt.on_result(
          {TaskResult::End::Failed, "interrupted, but may have happened: the task worker " + *end});
    if (&worker != current_) return true;
    if (worker.process.has_greeted() && now >= worker.started + kStableWorkerAge) failures_ = 0;
    schedule_restart(*end, worker.process.has_greeted(), now);
    return true;
  });
}

void TaskWorker::spawn(base::Time now) try {
  current_ = &workers_.emplace_back(setup_, epoll_, now);
} catch (const std::runtime_error& error) {
  schedule_restart(fmt::format("cannot be created: {}", error.what()), false, now);
}

void TaskWorker::schedule_restart(const std::string& why, bool has_greeted, base::Time now) {
  current_ = nullptr;
  restart_at_ =
      now + entities::backoff(++failures_, kFirstWorkerRestartDelay,
                              has_greeted ? kCrashedWorkerRestartDelayMax : kWorkerRestartDelayMax);
  if (has_greeted)
    setup_.log(base::Severity::Warning, why + ", and is restarted");
  else if (std::exchange(obstacle_, why) != why)
    setup_.log(base::Severity::Error, why);
}

void TaskWorker::dispatch(base::Time now) {
  const bool is_ready = current_ && current_->process.is_ready();
  if (!is_ready && obstacle_.empty()) return;
  for (auto& [attempt, open] : std::exchange(waiting_, {})) {
    if (!is_ready)
      open.on_result({TaskResult::End::Failed, "not run: the task worker " + obstacle_});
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
  current_->process.request({{"type", "task"},
                             {"name", attempt.name},
                             {"arguments", attempt.arguments},
                             {"task_id", attempt.id},
                             {"entity_type", attempt.entity.type},
                             {"entity_key", attempt.entity.key},
                             {"attempt", attempt.number},
                             {"timeout", std::chrono::duration<double>(attempt.timeout).count()}},
                            on_reply);
}

void TaskWorker::review(Worker& worker, base::Time now) {
  const auto hung = static_cast<std::size_t>(std::ranges::count_if(
      worker.attempts, [now](const Attempt& attempt) { return now >= attempt.timeout; }));
  if (&worker == current_ && worker.process.is_ready()) {
    if (hung >= kHungAttemptsMax) {
      retire(fmt::format("has {} attempts that have timed out", hung));
    } else if (worker.pinged && now >= *worker.pinged + kWorkerPingTimeout) {
      retire(fmt::format("has not responded for {} s", kWorkerPingTimeout.count()));
    } else if (hung > 0 && !worker.pinged) {
      // One attempt may block the whole process, for example by holding Python's interpreter lock.
      worker.pinged = now;
      worker.process.request({{"type", "ping"}},
                             [&worker](const nlohmann::json&) { worker.pinged.reset(); });
    }
  }
  if (&worker != current_ && hung == worker.attempts.size()) worker.process.kill("was replaced");
}

void TaskWorker::retire(const std::string& why) {
  setup_.log(base::Severity::Warning, why + ", and is replaced");
  // The oldest workers stay, so that their long attempts can finish.
  if (workers_.size() > kRetiredWorkersMax) current_->process.kill("was replaced");
  current_ = nullptr;
}

}  // namespace ovid::app
