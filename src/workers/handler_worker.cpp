#include "workers/handler_worker.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "drivers/net/now.hpp"

namespace ovid::workers {
namespace {

constexpr int kHandlerCrashesMax = 3;
/// A signal from outside is not the handler's fault, unless it keeps exhausting the memory.
constexpr int kHandlerInterruptionsMax = 20;
/// A process asks for work() every second, so a longer gap means that the machine has stood still.
constexpr std::chrono::seconds kHandlerClockGapMin{3};

}  // namespace

void HandlerWorker::submit(nlohmann::json request, OnAnswer on_answer) {
  queue_.push_back({std::move(request), std::move(on_answer)});
  dispatch(net::now());
}

void HandlerWorker::wait(base::Time until) {
  for (base::Time now = net::now(); is_busy() && now < until; now = net::now())
    if (const base::Time next = deadline(); now >= next)
      work(now);
    else
      process_->wait(std::min(until, next) - now);
}

base::Time HandlerWorker::deadline() const {
  if (!process_) return is_busy() ? base::Time{} : restart_at();
  // A greeting that wait() has read is still to be followed.
  if (is_busy() && !due_ && process_->is_ready()) return {};
  return std::min(process_->deadline(), due_.value_or(base::kNever));
}

void HandlerWorker::work(base::Time now) {
  if (!process_ && (now >= restart_at() || (is_busy() && obstacle().empty())))
    process_ = spawn(now);
  if (due_ && now > worked_at_ + kHandlerClockGapMin) *due_ += now - worked_at_;
  worked_at_ = std::max(worked_at_, now);
  if (process_) {
    process_->work(now);
    follow(*process_, now);
    if (process_->end()) lose_process();
  }
  if (due_ && now >= *due_ && process_->is_ready()) {
    process_->kill(fmt::format("has not replied within {} s", kDeadline.count()));
    fail(fmt::format("it has exceeded the deadline of {} s", kDeadline.count()));
  }
  for (nlohmann::json none; is_busy() && !obstacle().empty();) answer(none);
  dispatch(now);
}

void HandlerWorker::dispatch(base::Time now) {
  if (due_ || !is_busy() || !process_ || !process_->is_ready()) return;
  due_ = now + kDeadline;
  worked_at_ = now;
  process_->request(queue_.front().fields, [this](nlohmann::json& reply) { answer(reply); });
}

void HandlerWorker::answer(nlohmann::json& reply) {
  const OnAnswer on_answer = std::move(queue_.front().on_answer);
  queue_.pop_front();
  due_.reset();
  on_answer(reply);
}

void HandlerWorker::fail(const std::string& error) {
  nlohmann::json reply{{"error", error}};
  answer(reply);
}

void HandlerWorker::lose_process() {
  const std::unique_ptr<WorkerProcess> ended = std::move(process_);
  if (!std::exchange(due_, std::nullopt)) return;
  Request& request = queue_.front();
  ++(ended->was_interrupted() ? request.interruptions : request.crashes);
  if (request.crashes == kHandlerCrashesMax || request.interruptions == kHandlerInterruptionsMax)
    fail(fmt::format("it has ended its process {} times; the last one {}",
                     std::max(request.crashes, request.interruptions), *ended->end()));
}

}  // namespace ovid::workers
