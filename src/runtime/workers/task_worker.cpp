#include "runtime/workers/task_worker.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/workers/worker_messages.hpp"

namespace ovid::workers {
namespace {

using entities::TaskResult;

constexpr std::size_t kHungAttemptsMax = 64;
constexpr std::size_t kRetiredWorkersMax = 3;
constexpr std::chrono::seconds kTaskWorkerRestartDelayMax{30};
constexpr std::chrono::seconds kWorkerPingTimeout{5};
constexpr std::chrono::milliseconds kWorkerReviewInterval{500};
constexpr std::size_t kTracebackBytesMax = std::size_t{64} << 10;
/// A warning outlasts the interval at which its cause recurs.
constexpr base::Duration kWaitWarningTime = 4 * kPostponement;
constexpr std::chrono::minutes kPostponementLogInterval{1};

std::string about_group(std::string_view predicate) {
  return fmt::format("for the suspects of a crash {}", predicate);
}

}  // namespace

TaskWorker::TaskWorker(WorkerProcess::Setup setup, net::Epoll& epoll)
    : setup_(std::move(setup)),
      epoll_(epoll),
      restarts_(kTaskWorkerRestartDelayMax, setup_.log),
      group_restarts_(kTaskWorkerRestartDelayMax,
                      [this](base::Severity severity, std::string_view text) {
                        setup_.log(severity, about_group(text));
                      }) {}

bool TaskWorker::is_ready() const {
  const auto shared = current_.find(Suspects::kShared);
  return !is_stopped_ && shared != current_.end() &&
         shared->second->process->lifecycle().is_ready();
}

bool TaskWorker::start(const entities::TaskAttempt& attempt, OnResult on_result) {
  if (is_stopped_) return false;
  const base::Time now = net::now();
  const Suspects::Group group = suspects_.group_of(attempt, now);
  const auto current = current_.find(group);
  if (current == current_.end()) {
    if (group != Suspects::kShared && now >= group_restarts_.due() &&
        suspects_.admit(attempt.name, starts_of_groups(), now))
      launch(group, now);
    return false;
  }
  if (!current->second->process->lifecycle().is_ready()) return false;
  send(*current->second, attempt, std::move(on_result));
  return true;
}

void TaskWorker::cancel(const std::string& task_id) {
  suspects_.clear(task_id);
  // The library of 0.5.0 replies with an error, and lets the attempt go on.
  for (Worker& worker : workers_)
    if (worker.attempts.contains(task_id))
      worker.process->request({{"type", "cancel"}, {"task_id", task_id}},
                              [](const nlohmann::json&) {});
}

std::vector<std::string> TaskWorker::warnings(base::Time now) const {
  std::vector<std::string> warnings;
  if (now < postponed_until_) warnings.push_back(postponement_);
  // While a suspect waits, a further start follows soon after it is due.
  if (!group_restarts_.obstacle().empty() && now < group_restarts_.due() + kWaitWarningTime)
    warnings.push_back(about_group(group_restarts_.obstacle()));
  return warnings;
}

base::Time TaskWorker::deadline() const {
  base::Time next = current_.contains(Suspects::kShared) ? base::kNever : restarts_.due();
  for (const Worker& worker : workers_) {
    next = std::min(next, worker.process->deadline());
    if (!worker.attempts.empty() || workers_.size() > 1) next = std::min(next, review_at_);
  }
  return next;
}

void TaskWorker::work(base::Time now) {
  if (!current_.contains(Suspects::kShared) && now >= restarts_.due())
    launch(Suspects::kShared, now);
  for (Worker& worker : workers_) follow(worker, now);
  for (auto each = workers_.begin(); each != workers_.end();) {
    const auto worker = each++;
    if (!worker->process->lifecycle().ending()) continue;
    end_attempts(*worker, now);
    workers_.erase(worker);
  }
  if (now < review_at_) return;
  review_at_ = now + kWorkerReviewInterval;
  suspects_.expire(now);
  for (Worker& worker : workers_)
    if (worker.process->lifecycle().is_ready()) review(worker, now);
}

void TaskWorker::launch(Suspects::Group group, base::Time now) {
  const auto create = [&] { return std::make_unique<WorkerProcess>(setup_, &epoll_, now); };
  auto process = (group == Suspects::kShared ? restarts_ : group_restarts_).launch(create, now);
  if (!process) return;
  Worker& worker = workers_.emplace_back(Worker{std::move(process), group});
  base::check(current_.emplace(group, &worker).second, "a group has one current worker");
}

std::vector<base::Time> TaskWorker::starts_of_groups() const {
  std::vector<base::Time> starts;
  for (const Worker& worker : workers_)
    if (worker.group != Suspects::kShared) starts.push_back(worker.process->lifecycle().started());
  return starts;
}

void TaskWorker::send(Worker& worker, const entities::TaskAttempt& attempt, OnResult on_result) {
  if (worker.first_task.empty()) worker.first_task = attempt.id;
  worker.has_run_others |= attempt.id != worker.first_task;
  const auto place = worker.attempts.emplace(
      attempt.id, Attempt{++started_attempts_, attempt.name, net::now() + attempt.timeout,
                          std::move(on_result)});
  // The relay logs the same attempts, with the first line of their error.
  const bool logs = std::has_single_bit(attempt.number);
  const auto on_reply = [this, &worker, place, logs](const nlohmann::json& reply) {
    TaskResult result = task_result_in(reply, setup_.program.checks_json);
    if (const auto trace = reply.find("traceback");
        logs && trace != reply.end() && trace->is_string()) {
      std::istringstream lines(base::truncated(trace->get<std::string>(), kTracebackBytesMax));
      for (std::string line; std::getline(lines, line);) setup_.log(base::Severity::Warning, line);
    }
    if (result.end == TaskResult::End::Interrupted)
      note_postponement(result.text);
    else
      suspects_.clear(place->first);
    if (worker.attempts.size() == 1) worker.idle_since = net::now();
    worker.attempts.extract(place).mapped().on_result(std::move(result));
  };
  worker.process->request(task_request("task", attempt), on_reply);
}

void TaskWorker::note_postponement(const std::string& reason) {
  const base::Time now = net::now();
  postponement_ = "postpones tasks: " + base::on_one_line(reason);
  postponed_until_ = now + kWaitWarningTime;
  if (now < logs_postponement_at_) return;
  logs_postponement_at_ = now + kPostponementLogInterval;
  setup_.log(base::Severity::Warning, postponement_);
}

void TaskWorker::follow(Worker& worker, base::Time now) {
  const Lifecycle& lifecycle = worker.process->lifecycle();
  const bool was_starting = !lifecycle.has_greeted();
  worker.process->work(now);
  if (worker.group == Suspects::kShared) {
    if (worker.state == Worker::State::Current) restarts_.follow(lifecycle, now);
  } else if (was_starting) {
    group_restarts_.follow(lifecycle, now);
    worker.idle_since = now;
  }
}

void TaskWorker::review(Worker& worker, base::Time now) {
  const auto hung = static_cast<std::size_t>(std::ranges::count_if(
      worker.attempts, [now](const auto& each) { return now >= each.second.timeout; }));
  if (worker.state == Worker::State::Current) {
    if (hung >= kHungAttemptsMax) {
      retire(worker, fmt::format("has {} attempts that have timed out", hung));
    } else if (worker.pinged && now >= *worker.pinged + kWorkerPingTimeout) {
      suspects_.split(loss_of(worker), now);
      retire(worker, fmt::format("has not responded for {} s", kWorkerPingTimeout.count()));
    } else if (hung > 0 && !worker.pinged) {
      ping(worker, now);
    } else if (worker.group != Suspects::kShared && worker.attempts.empty() &&
               !suspects_.keeps_idle(worker.group, now - worker.idle_since, now)) {
      enter(worker, Worker::State::Retired);
    }
  }
  if (worker.state == Worker::State::Retired && hung == worker.attempts.size())
    enter(worker, Worker::State::Dismissed);
}

/// One attempt may block the whole process, for example by holding Python's interpreter lock.
void TaskWorker::ping(Worker& worker, base::Time now) {
  worker.pinged = now;
  worker.process->request({{"type", "ping"}}, [this, &worker](const nlohmann::json&) {
    const base::Time pinged = *std::exchange(worker.pinged, std::nullopt);
    if (worker.group == Suspects::kShared) return;
    // A suspect that has timed out may still crash, but must not keep a process for ever.
    base::Time first_timeout = pinged;
    for (const auto& [id, attempt] : worker.attempts)
      first_timeout = std::min(first_timeout, attempt.timeout);
    if (!suspects_.keeps_idle(worker.group, pinged - first_timeout, pinged))
      enter(worker, Worker::State::Retired);
  });
}

void TaskWorker::retire(Worker& worker, const std::string& why) {
  const bool is_shared = worker.group == Suspects::kShared;
  setup_.log(base::Severity::Warning, (is_shared ? why : about_group(why)) + ", and is replaced");
  // The oldest workers stay, so that their long attempts can finish.
  const bool is_excess =
      is_shared && workers_.size() - starts_of_groups().size() > kRetiredWorkersMax;
  enter(worker, is_excess ? Worker::State::Dismissed : Worker::State::Retired);
}

void TaskWorker::enter(Worker& worker, Worker::State state) {
  if (state <= worker.state) return;
  if (std::exchange(worker.state, state) == Worker::State::Current) current_.erase(worker.group);
  if (state == Worker::State::Dismissed)
    worker.process->kill({Lifecycle::Cause::Rejection, "was replaced"});
}

Suspects::Loss TaskWorker::loss_of(const Worker& worker) const {
  const Lifecycle::Ending* ending = worker.process->lifecycle().ending();
  Suspects::Loss loss{
      .group = worker.group,
      .has_run_one_task = !worker.has_run_others,
      .was_signalled = ending && ending->cause == Lifecycle::Cause::Interruption,
      .processes = starts_of_groups().size() - (worker.group == Suspects::kShared ? 0 : 1)};
  std::map<std::uint64_t, Suspects::Task> ordered;
  for (const auto& [id, attempt] : worker.attempts) ordered[attempt.order] = {id, attempt.name};
  for (auto& [order, task] : ordered) loss.running.push_back(std::move(task));
  return loss;
}

void TaskWorker::end_attempts(Worker& worker, base::Time now) {
  const std::string& why = worker.process->lifecycle().ending()->why;
  bool is_crash = false;
  if (worker.state != Worker::State::Dismissed && !worker.attempts.empty()) {
    if (worker.group != Suspects::kShared) setup_.log(base::Severity::Warning, about_group(why));
    is_crash = suspects_.blame(loss_of(worker), now);
  }
  enter(worker, Worker::State::Retired);
  const auto attempts = std::exchange(worker.attempts, {});
  // One death is one crash, even if earlier attempts of the task were still running.
  for (const auto& [id, attempt] : attempts)
    if (is_crash && &attempt == &attempts.rbegin()->second)
      attempt.on_result({TaskResult::End::Crashed, "a worker that ran only this task " + why +
                                                       "; the attempt may have happened"});
    else
      attempt.on_result({TaskResult::End::Interrupted,
                         "interrupted, but may have happened: the task worker " + why});
}

}  // namespace ovid::workers
