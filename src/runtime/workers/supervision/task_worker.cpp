#include "runtime/workers/supervision/task_worker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::workers {
namespace {

using entities::TaskResult;

constexpr std::size_t kHungAttemptsMax = 64;
/// An attempt is cancelled at its timeout, and counts as hung if it still runs this much later.
constexpr std::chrono::seconds kCancellationGraceTime{1};
constexpr std::size_t kRetiredWorkersMax = 3;
constexpr std::chrono::seconds kTaskWorkerRestartDelayMax{30};
constexpr std::chrono::seconds kWorkerPingTimeout{5};
/// Each review starts at most one process for a group, which limits the cost of a crash loop.
constexpr std::chrono::milliseconds kWorkerReviewInterval{500};
/// A process that is idle, or has an attempt past its timeout, gives way to another group only
/// after this time. Its suspect may be waiting for a slot of its shard, or may still crash.
constexpr std::chrono::minutes kStalledTimeMax{1};
/// An idle process ends after this time even if a suspect is left, whose shard may have moved.
constexpr std::chrono::minutes kIdleTimeMax{10};
/// A warning outlasts the interval at which its cause recurs.
constexpr base::Duration kWaitWarningTime = 4 * kPostponement;
constexpr std::chrono::minutes kPostponementLogInterval{1};

std::string about_group(std::string_view predicate) {
  return fmt::format("for the suspects of a crash {}", predicate);
}

}  // namespace

TaskWorker::TaskWorker(Parts parts)
    : parts_(std::move(parts)),
      restarts_(kTaskWorkerRestartDelayMax, parts_.log),
      group_restarts_(kTaskWorkerRestartDelayMax,
                      [this](base::Severity severity, std::string_view text) {
                        parts_.log(severity, about_group(text));
                      }) {}

bool TaskWorker::is_ready() const {
  const auto shared = current_.find(Suspects::kShared);
  return !is_stopped_ && shared != current_.end() &&
         shared->second->process->lifecycle().is_ready();
}

bool TaskWorker::start(const entities::TaskAttempt& attempt, OnResult on_result) {
  if (is_stopped_) return false;
  const base::Time now = parts_.now();
  const Suspects::Group group = suspects_.group_of(attempt, now);
  const auto current = current_.find(group);
  if (current == current_.end() && group != Suspects::kShared)
    suspects_.enqueue(group, attempt.name);
  if (current == current_.end() || !current->second->process->lifecycle().is_ready()) return false;
  Worker& worker = *current->second;
  if (worker.first_task.empty()) worker.first_task = attempt.id;
  worker.has_run_others |= attempt.id != worker.first_task;
  base::check(!attempt.has_crashed || !worker.has_run_others, "a task that has crashed runs alone");
  worker.attempts.push_back({{attempt.id, attempt.name},
                             now,
                             now + attempt.timeout,
                             std::move(on_result),
                             attempt.entity,
                             attempt.number});
  worker.process->run(attempt, [this, &worker, place = --worker.attempts.end()](TaskResult result) {
    const Attempt ended = std::move(*place);
    worker.attempts.erase(place);
    worker.answered = parts_.now();
    if (result.end == TaskResult::End::Interrupted)
      note_postponement(result.text);
    else
      suspects_.clear(ended.task.id);
    ended.on_result(std::move(result));
  });
  return true;
}

void TaskWorker::cancel(const std::string& task_id) {
  suspects_.clear(task_id);
  const auto is_its = [&](const Attempt& attempt) { return attempt.task.id == task_id; };
  const auto is_in_time = [&](const Attempt& attempt) {
    return is_its(attempt) && parts_.now() < attempt.timeout;
  };
  for (Worker& worker : workers_)
    if (std::ranges::any_of(worker.attempts, is_its))
      worker.process->cancel(task_id, std::ranges::none_of(worker.attempts, is_in_time));
}

void TaskWorker::time_out(const std::string& task_id, std::uint32_t attempt) {
  for (Worker& worker : workers_)
    for (Attempt& each : worker.attempts)
      if (each.number == attempt && each.task.id == task_id)
        each.timeout = std::min(each.timeout, parts_.now());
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
  if (suspects_.has_queue() || workers_.size() > 1) next = std::min(next, review_at_);
  for (const Worker& worker : workers_)
    next =
        std::min({next, worker.process->deadline(), worker.attempts.empty() ? next : review_at_});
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
  const bool is_full = group_processes() == Suspects::kProcessesMax;
  bool needs_room = is_full && suspects_.has_queue();
  for (Worker& worker : workers_)
    if (worker.process->lifecycle().is_ready()) review(worker, needs_room, now);
  if (is_full || !suspects_.has_queue() || now < group_restarts_.due()) return;
  if (const auto group = suspects_.dequeue(); suspects_.has_tasks(group, now)) launch(group, now);
}

std::size_t TaskWorker::group_processes() const {
  const auto shared = std::ranges::count(workers_, Suspects::kShared, &Worker::group);
  return workers_.size() - static_cast<std::size_t>(shared);
}

bool TaskWorker::has_attempt_from(base::Time latest_start) const {
  return std::ranges::any_of(workers_, [&](const Worker& each) {
    return !each.attempts.empty() && each.attempts.front().start <= latest_start;
  });
}

void TaskWorker::launch(Suspects::Group group, base::Time now) {
  const auto create = [&] { return parts_.launch(now); };
  auto process = (group == Suspects::kShared ? restarts_ : group_restarts_).launch(create, now);
  if (!process) return;
  Worker& worker = workers_.emplace_back(Worker{std::move(process), group});
  base::check(current_.emplace(group, &worker).second, "a group has one current worker");
  base::check(group_processes() <= Suspects::kProcessesMax, "suspects have few processes");
}

void TaskWorker::note_postponement(const std::string& reason) {
  const base::Time now = parts_.now();
  postponement_ = "postpones tasks: " + base::on_one_line(reason);
  postponed_until_ = now + kWaitWarningTime;
  if (now < logs_postponement_at_) return;
  logs_postponement_at_ = now + kPostponementLogInterval;
  parts_.log(base::Severity::Warning, postponement_);
}

void TaskWorker::follow(Worker& worker, base::Time now) {
  const Lifecycle& lifecycle = worker.process->lifecycle();
  const bool was_starting = !lifecycle.has_greeted();
  worker.process->work(now);
  if (worker.group == Suspects::kShared) {
    if (worker.state == Worker::State::Current) restarts_.follow(lifecycle, now);
  } else if (was_starting) {
    group_restarts_.follow(lifecycle, now);
    worker.answered = now;
  }
}

void TaskWorker::review(Worker& worker, bool& needs_room, base::Time now) {
  std::size_t overdue = 0;
  std::size_t hung = 0;
  base::Time stalled = worker.attempts.empty() ? worker.answered : now;
  for (const Attempt& attempt : worker.attempts) {
    if (now >= attempt.timeout) ++overdue;
    if (now - kCancellationGraceTime >= attempt.timeout) ++hung;
    stalled = std::min(stalled, attempt.timeout);
  }
  if (worker.state == Worker::State::Current) {
    const bool is_shared = worker.group == Suspects::kShared;
    const bool is_silent = worker.pinged && now >= *worker.pinged + kWorkerPingTimeout;
    const bool yields = !is_shared && needs_room && now >= stalled + kStalledTimeMax;
    if (yields) needs_room = false;
    // While a process starts, another task may take its suspect's slot for a whole attempt.
    if (!worker.attempts.empty() || has_attempt_from(worker.answered)) worker.needed = now;
    const bool is_unused =
        !is_shared && (!suspects_.has_tasks(worker.group, now) ||
                       now >= std::max(worker.answered, worker.needed) + kIdleTimeMax);
    // The tasks of a silent worker are split, to find the one that blocks it. A retired worker gets
    // no ping, so the same goes for a group whose worker is retired while its tasks run.
    if (is_silent || yields || (!is_shared && hung >= kHungAttemptsMax))
      suspects_.split(loss_of(worker), now);
    if (hung >= kHungAttemptsMax) {
      replace(worker, fmt::format("has {} attempts that have timed out", hung));
    } else if (is_silent) {
      replace(worker, fmt::format("has not responded for {} s", kWorkerPingTimeout.count()));
    } else if (yields || is_unused) {
      enter(worker, Worker::State::Retired);
    } else if (overdue > 0 && !worker.pinged) {
      // One attempt may block the whole process, for example by holding Python's interpreter lock.
      worker.pinged = now;
      worker.process->ping([&worker] { worker.pinged.reset(); });
    }
  }
  if (worker.state == Worker::State::Retired && overdue == worker.attempts.size())
    enter(worker, Worker::State::Dismissed);
}

void TaskWorker::replace(Worker& worker, const std::string& why) {
  const bool is_shared = worker.group == Suspects::kShared;
  parts_.log(base::Severity::Warning, (is_shared ? why : about_group(why)) + ", and is replaced");
  // The oldest workers stay, so that their long attempts can finish.
  const bool is_excess = is_shared && workers_.size() - group_processes() > kRetiredWorkersMax;
  enter(worker, is_excess ? Worker::State::Dismissed : Worker::State::Retired);
}

void TaskWorker::enter(Worker& worker, Worker::State state) {
  base::check(state > worker.state, "a worker only moves towards its end");
  if (std::exchange(worker.state, state) == Worker::State::Current) current_.erase(worker.group);
  if (state == Worker::State::Dismissed)
    worker.process->dismiss({Lifecycle::Cause::Rejection, "was replaced"});
}

Suspects::Loss TaskWorker::loss_of(const Worker& worker) const {
  const Lifecycle::Ending* ending = worker.process->lifecycle().ending();
  Suspects::Loss loss{.group = worker.group,
                      .has_run_one_task = !worker.has_run_others,
                      .was_signalled = ending && ending->cause == Lifecycle::Cause::Interruption,
                      .processes = group_processes()};
  for (const Attempt& attempt : worker.attempts) loss.running.push_back(attempt.task);
  return loss;
}

void TaskWorker::end_attempts(Worker& worker, base::Time now) {
  const std::string& why = worker.process->lifecycle().ending()->why;
  bool is_crash = false;
  if (worker.state != Worker::State::Dismissed && !worker.attempts.empty()) {
    if (worker.group != Suspects::kShared) parts_.log(base::Severity::Warning, about_group(why));
    is_crash = suspects_.blame(loss_of(worker), now);
  }
  if (worker.state == Worker::State::Current) enter(worker, Worker::State::Retired);
  const auto attempts = std::exchange(worker.attempts, {});
  // One death is one crash, even if earlier attempts of the task were still running.
  for (const Attempt& attempt : attempts)
    if (is_crash && &attempt == &attempts.back()) {
      const std::string error =
          "a worker that ran only this task " + why + "; the attempt may have happened";
      if (parts_.on_crash)
        parts_.on_crash(
            {attempt.entity, attempt.task.name, error, {}, attempt.task.id, attempt.number});
      attempt.on_result({TaskResult::End::Crashed, error});
    } else {
      attempt.on_result({TaskResult::End::Interrupted,
                         "interrupted, but may have happened: the task worker " + why});
    }
}

}  // namespace ovid::workers
