#include "runtime/workers/supervision/request_queue.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::workers {
namespace {

constexpr int kRequestCrashesMax = 3;
constexpr int kRequestInterruptionsMax = 20;
constexpr std::chrono::seconds kHandlerWorkerRestartDelayMax{5};
/// A process asks for work() every second, so a longer gap means that the machine has stood still.
constexpr std::chrono::seconds kWorkerClockGapMin{3};

}  // namespace

RequestQueue::RequestQueue(Owner owner)
    : owner_(std::move(owner)), restarts_(kHandlerWorkerRestartDelayMax, owner_.log) {}

void RequestQueue::add(Id id, base::Duration deadline) {
  base::check(requests_.empty() || requests_.back().id < id, "the ids of requests ascend");
  base::check(restarts_.obstacle().empty(), "no request waits for a worker that cannot start");
  requests_.push_back({id, deadline});
}

bool RequestQueue::withdraw(Id id) {
  const auto found = std::ranges::find(requests_, id, &Request::id);
  base::check(found != requests_.end(), "only an open request is withdrawn");
  if (std::cmp_less(found - requests_.begin(), sent_)) return false;
  requests_.erase(found);
  return true;
}

base::Duration RequestQueue::answered(Id id, base::Time now) {
  const auto found = std::ranges::find(requests_, id, &Request::id);
  base::check(is_ready() && std::cmp_less(found - requests_.begin(), sent_),
              "a reply comes from the process that has the request");
  requests_.erase(found);
  --sent_;
  worked_at_ = now;
  return now - std::exchange(began_, now);
}

bool RequestQueue::can_send() const {
  return sent_ < requests_.size() && is_ready() && (sent_ == 0 || process_->is_pipelined());
}

base::Time RequestQueue::deadline() const {
  if (can_send()) return {};
  if (!process_) return empty() ? restarts_.due() : base::Time{};
  const bool is_timed = sent_ > 0 && is_ready();
  return std::min(process_->deadline(),
                  is_timed ? began_ + requests_.front().deadline : base::kNever);
}

void RequestQueue::work(base::Time now) {
  if (!process_ && (now >= restarts_.due() || (!empty() && restarts_.obstacle().empty())))
    process_ = restarts_.launch([&] { return owner_.launch(now); }, now);
  if (now > worked_at_ + kWorkerClockGapMin) began_ += now - worked_at_;
  worked_at_ = std::max(worked_at_, now);
  if (process_) {
    process_->work(now);
    restarts_.follow(process_->lifecycle(), now);
    if (process_->lifecycle().ending()) lose_process();
  }
  if (sent_ > 0 && is_ready() && now >= began_ + requests_.front().deadline) {
    const double seconds = std::chrono::duration<double>(requests_.front().deadline).count();
    process_->kill(
        {Lifecycle::Cause::Rejection, fmt::format("has not replied within {} s", seconds)});
    fail_first(
        {Failure::Kind::Timeout, fmt::format("it has exceeded the deadline of {} s", seconds)});
  }
  while (!empty() && !restarts_.obstacle().empty())
    fail_first({Failure::Kind::Obstacle, restarts_.obstacle()});
  dispatch(now);
}

void RequestQueue::dispatch(base::Time now) {
  while (can_send()) {
    if (sent_ == 0) worked_at_ = began_ = now;
    has_sent_ = true;
    owner_.send(requests_[sent_++].id, *process_);
  }
}

void RequestQueue::lose_process() {
  const Lifecycle ended = std::exchange(process_, nullptr)->lifecycle();
  const Lifecycle::Ending& ending = *ended.ending();
  // Without blame, a program that dies right after its greeting would be restarted for ever.
  const bool was_useless = !std::exchange(has_sent_, false) && ended.has_greeted() && !empty();
  if (sent_ == 0 && !was_useless) return;
  Request& first = requests_.front();
  ++(ending.cause == Lifecycle::Cause::Interruption ? first.interruptions : first.crashes);
  if (first.crashes < kRequestCrashesMax && first.interruptions < kRequestInterruptionsMax)
    return recall();
  fail_first({Failure::Kind::Deaths,
              fmt::format("it has ended its process {} times; the last one {}",
                          std::max(first.crashes, first.interruptions), ending.why)});
}

void RequestQueue::recall() {
  base::check(sent_ == 0 || !is_ready(), "a process that may reply keeps its requests");
  sent_ = 0;
}

void RequestQueue::fail_first(const Failure& failure) {
  const Id id = requests_.front().id;
  requests_.pop_front();
  recall();
  owner_.fail(id, failure);
}

}  // namespace ovid::workers
