#include "runtime/workers/supervision/handler_worker.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "agents/entities/limits.hpp"
#include "core/base/check.hpp"
#include "runtime/workers/supervision/gathered_reply.hpp"

namespace ovid::workers {
namespace {

using entities::Finished;
using entities::Pending;

/// A handler that has run for this long is late, and its box turns to other work.
constexpr std::chrono::milliseconds kHandlerWaitMax{5};
/// Runs ahead are wasted if they have read the time and miss their batch, so they must fit in one.
constexpr std::chrono::milliseconds kRunsAheadTimeMax{4};
/// The end of a run is kept for this long, so that an old failure is not blamed on a new event.
constexpr std::chrono::seconds kRunLifetime{5};
constexpr std::int64_t kRunsAheadMax = 64;
constexpr int kMeanRunTimeWeight = 16;
/// A breaker first opens for so many times the deadline.
constexpr int kFirstBreakerDeadlines = 3;
/// A period stops growing here, and a breaker that has been closed for so long is forgotten.
constexpr base::Duration kBreakerPeriodMax = std::chrono::hours(1);
/// Each timeout uses up a method's share of so many deadlines. That is over five, because the
/// worker also has to restart.
constexpr int kDeadlinesPerTimeout = 6;
/// A method may be so many deadlines ahead of its share, which allows three timeouts in a row.
constexpr int kDeadlinesOfCredit = 10;
/// A method is reported for so many deadlines after its suspension. If it still hangs, its next
/// timeout comes one deadline after its next call, so the report does not flap.
constexpr int kDeadlinesReportedAfterSuspension = 3;
/// Further failures are only in the log.
constexpr std::size_t kWaitingFailureReportsMax = 1000;

Finished failed_run(const std::string& why) {
  return {{entities::Outcome::End::Failed, why}};
}

}  // namespace

HandlerWorker::HandlerWorker(Parts parts)
    : parts_(std::move(parts)),
      queue_({parts_.launch, std::bind_front(&HandlerWorker::send, this),
              std::bind_front(&HandlerWorker::fail, this), parts_.log}) {}

HandlerWorker::RunId HandlerWorker::start(entities::HandlerInput input, base::Duration deadline) {
  Run& run = runs_.emplace_hint(runs_.end(), ++last_id_, Run{std::move(input), deadline})->second;
  run.ended = parts_.now();
  if (std::string why = parts_.bind ? parts_.bind(run.input.event) : ""; !why.empty())
    run.end(Finished{{entities::Outcome::End::Invalid, std::move(why)}});
  else if (auto recorded = gathered_reply(run.input, parts_.version))
    run.end(Finished{*std::move(recorded)});
  else if (is_unavailable())
    run.end(entities::Unavailable{parts_.explain_obstacle(restarts())});
  else if (auto refused = refusal(run))
    run.end(*std::move(refused));
  else
    queue_.add(last_id_, deadline);
  return last_id_;
}

void HandlerWorker::send(RunId id, HandlerProcess& process) {
  process.handle(runs_.at(id).input, [this, id](Finished finished) {
    Run& run = runs_.at(id);
    run.ended = parts_.now();
    const base::Duration took =
        std::min<base::Duration>(queue_.answered(id, run.ended), 4 * kHandlerWaitMax);
    mean_run_time_ += (took - mean_run_time_) / kMeanRunTimeWeight;
    if (!breakers_.empty()) breakers_.erase({run.input.event.entity, run.input.event.method});
    run.end(std::move(finished));
    if (run.is_abandoned) runs_.erase(id);
  });
}

void HandlerWorker::fail(RunId id, const RequestQueue::Failure& failure) {
  Run& run = runs_.at(id);
  run.ended = parts_.now();
  switch (failure.kind) {
    case RequestQueue::Failure::Kind::Timeout:
      run.end(failed_run(
          fmt::format("{}; see the attribute {}", failure.text, entities::Limits::kHandlerTime)));
      open_breaker(run);
      if (parts_.on_timeout)
        parts_.on_timeout(run.input.event, failure.text,
                          method_suspension_of(run) > base::Duration());
      break;
    case RequestQueue::Failure::Kind::Deaths:
      run.end(failed_run(failure.text));
      break;
    case RequestQueue::Failure::Kind::Obstacle:
      run.end(entities::Unavailable{parts_.explain_obstacle(restarts())});
      break;
  }
  std::erase_if(runs_, [this](const auto& each) {
    return each.second.is_abandoned && (!is_running(each.first) || queue_.withdraw(each.first));
  });
}

void HandlerWorker::open_breaker(const Run& hung) {
  const base::Time now = parts_.now();
  std::erase_if(breakers_,
                [&](const auto& each) { return now > each.second.open_until + kBreakerPeriodMax; });
  Breaker& breaker = breakers_[{hung.input.event.entity, hung.input.event.method}];
  breaker.period = std::max(std::min(2 * breaker.period, kBreakerPeriodMax),
                            kFirstBreakerDeadlines * hung.deadline);
  breaker.open_until = now + breaker.period;
  MethodBreaker& method = method_breakers_[{hung.input.event.entity.type, hung.input.event.method}];
  method.spent_until =
      std::max(method.spent_until, now - hung.deadline) + kDeadlinesPerTimeout * hung.deadline;
  if (const base::Duration left = method_suspension_of(hung); left > base::Duration())
    method.reported_until = now + left + kDeadlinesReportedAfterSuspension * hung.deadline;
  for (auto& [id, run] : runs_)
    if (auto refused = is_running(id) ? refusal(run) : std::nullopt) {
      queue_.withdraw(id);
      run.end(*std::move(refused));
      run.ended = now;
    }
}

base::Duration HandlerWorker::method_suspension_of(const Run& run) const {
  const auto found = method_breakers_.find({run.input.event.entity.type, run.input.event.method});
  if (found == method_breakers_.end()) return {};
  return std::max(found->second.spent_until - kDeadlinesOfCredit * run.deadline - parts_.now(),
                  base::Duration());
}

std::optional<base::Duration> HandlerWorker::suspension_of(const entities::Event& event,
                                                           base::Duration deadline) const {
  std::optional<base::Time> end;
  if (const auto spent = method_breakers_.find({event.entity.type, event.method});
      spent != method_breakers_.end())
    end = spent->second.spent_until - kDeadlinesOfCredit * deadline;
  if (const auto breaker = breakers_.find({event.entity, event.method}); breaker != breakers_.end())
    end = std::max(end, std::optional(breaker->second.open_until));
  if (const auto reset = reset_at_.find({event.entity.type, event.method});
      reset != reset_at_.end())
    end = std::max(end, std::optional(reset->second));
  return end ? std::optional(*end - parts_.now()) : std::nullopt;
}

std::optional<entities::Suspended> HandlerWorker::refusal(const Run& run) const {
  if (breakers_.empty() && method_breakers_.empty()) return std::nullopt;
  const auto seconds = [](base::Duration left) {
    return std::chrono::ceil<std::chrono::seconds>(left).count();
  };
  const auto found = breakers_.find({run.input.event.entity, run.input.event.method});
  if (found != breakers_.end() && parts_.now() < found->second.open_until)
    return entities::Suspended{
        fmt::format("it has exceeded its deadline on this entity, and is not run again for {} s",
                    seconds(found->second.open_until - parts_.now()))};
  const base::Duration left = method_suspension_of(run);
  if (left == base::Duration()) return std::nullopt;
  return entities::Suspended{fmt::format(
      "it keeps exceeding its deadline, and is not run for any entity for {} s", seconds(left))};
}

std::vector<std::pair<std::string, std::string>> HandlerWorker::hanging_methods() const {
  std::vector<std::pair<std::string, std::string>> hanging;
  for (const auto& [method, breaker] : method_breakers_)
    if (parts_.now() < breaker.reported_until) hanging.push_back(method);
  return hanging;
}

void HandlerWorker::reset_breakers() {
  for (const auto& [method, breaker] : std::exchange(method_breakers_, {}))
    reset_at_[method] = parts_.now();
  for (auto& [handler, breaker] : breakers_)
    breaker.open_until = std::min(breaker.open_until, parts_.now());
}

void HandlerWorker::report(const entities::FailureReport& failure) {
  if (reports_.size() < kWaitingFailureReportsMax) reports_.push_back(failure);
  send_reports();
}

void HandlerWorker::send_reports() {
  if (!is_ready()) return;
  for (const entities::FailureReport& failure : reports_) queue_.process()->report(failure);
  reports_.clear();
}

void HandlerWorker::work(base::Time now) {
  queue_.work(now);
  send_reports();
}

HandlerWorker::Progress HandlerWorker::take(RunId id) {
  if (is_running(id)) wait_for(id);
  if (is_running(id)) return Pending{};
  auto run = runs_.extract(id);
  base::check(run && !run.mapped().is_abandoned, "the end of a run is taken once");
  Progress& progress = run.mapped().progress;
  if (parts_.now() - kRunLifetime > run.mapped().ended ||
      (std::holds_alternative<entities::Unavailable>(progress) && !is_unavailable()))
    return entities::Expired{};
  return std::move(progress);
}

void HandlerWorker::wait_for(RunId id) {
  const base::Time began = parts_.now();
  for (base::Time now = began; is_running(id) && now < began + kHandlerWaitMax;
       now = parts_.now()) {
    queue_.dispatch(now);
    if (queue_.busy_since() == base::kNever || !is_ready()) return;
    const base::Time until = std::min(queue_.busy_since(), began) + kHandlerWaitMax;
    if (!queue_.process()->wait(std::max(until, now) - now)) return;
  }
}

void HandlerWorker::abandon(RunId id) {
  if (is_running(id) && !queue_.withdraw(id))
    runs_.at(id).is_abandoned = true;
  else
    runs_.erase(id);
}

bool HandlerWorker::is_running(RunId id) const {
  const auto found = runs_.find(id);
  return found != runs_.end() && std::holds_alternative<Pending>(found->second.progress);
}

cluster::WorkerState HandlerWorker::state() const {
  if (is_ready()) return cluster::WorkerState::Ready;
  return restarts().can_start() ? cluster::WorkerState::Restarting
                                : cluster::WorkerState::Unavailable;
}

bool HandlerWorker::is_late() const {
  return !queue_.empty() && (queue_.busy_since() == base::kNever ||
                             parts_.now() >= queue_.busy_since() + kHandlerWaitMax);
}

const entities::Event* HandlerWorker::running_for(base::Duration time) const {
  if (queue_.busy_since() > parts_.now() - time) return nullptr;
  return &runs_.at(queue_.first()).input.event;
}

std::size_t HandlerWorker::runs_ahead_max() const {
  if (!is_ready() || !queue_.process()->is_pipelined() || is_late()) return 0;
  return static_cast<std::size_t>(
      std::min(kRunsAheadTimeMax / std::max(mean_run_time_, base::Duration(1)), kRunsAheadMax));
}

}  // namespace ovid::workers
