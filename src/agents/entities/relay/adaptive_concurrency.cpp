#include "agents/entities/relay/adaptive_concurrency.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

/// A few timeouts cost little, whereas a few dozen lead from the default ceiling to the floor.
constexpr double kLimitAfterTimeout = 7.0 / 8;
constexpr double kSlowStepMin = 1.0 / 8;
/// So many timeouts without a load to explain them show an outage.
constexpr std::uint32_t kOutageTimeouts = 3 * AdaptiveConcurrency::kFloor;
/// The rest of the ceiling is reserved for new tasks.
constexpr double kRetryShareMax = 3.0 / 4;
/// An outage exempts a later retry once it has waited for at least so many timeouts.
constexpr int kPeriodTimeouts = 32;
/// The exempt retries of one shard can make the others see an outage, and so on for ever. So no
/// shard exempts a later retry in the last timeouts of each period of the wall clock.
constexpr int kQuietTimeouts = 4;

}  // namespace

AdaptiveConcurrency::AdaptiveConcurrency(std::uint32_t ceiling, base::Duration timeout)
    : ceiling_(ceiling), timeout_(timeout) {
  base::check(ceiling > kFloor, "an adaptive limit has room to fall");
}

TaskClass AdaptiveConcurrency::class_of(OutboxId task) const {
  const auto found = timed_out_.find(task);
  return found == timed_out_.end() ? TaskClass::New : found->second;
}

bool AdaptiveConcurrency::has_room(TaskClass task_class) const {
  if (task_class == TaskClass::New) return new_.running < new_.slots();
  if (retries_.running >= ceiling_ * kRetryShareMax) return false;
  // The other class, or a stream of overdue attempts, could otherwise take every slot for ever.
  const std::uint32_t running =
      task_class == TaskClass::TimedOutAgain ? later_retries_ : retries_.running - later_retries_;
  // An outage lowers the floor, so that an attempt can succeed if the load is to blame after all.
  const std::uint32_t slots = retries_.slots() - (exempts_retries_ ? 1 : 0);
  return running == 0 || retries_.running + overdue_.size() < slots;
}

bool AdaptiveConcurrency::is_recent(std::optional<base::Time> time) const {
  return time && (now_ - *time) / timeout_ < kPeriodTimeouts;
}

bool AdaptiveConcurrency::is_exempt(TaskClass task_class, base::Time due) const {
  if (task_class == TaskClass::New || !exempts_retries_ ||
      retries_.running >= ceiling_ * kRetryShareMax)
    return false;
  if (task_class == TaskClass::TimedOutOnce) return true;
  const bool is_quiet =
      wall_clock_ / timeout_ % kPeriodTimeouts >= kPeriodTimeouts - kQuietTimeouts;
  // A retry that has barely succeeded suggests that the worker is overloaded.
  if (is_quiet || is_recent(slow_retry_end_)) return false;
  // A first retry must not overtake a later one that was due before it.
  if (due <= first_retry_start_) return true;
  // The waits double from round to round, so retries cannot keep up an overload that they cause.
  return !is_recent(due) && now_ - due >= due - backlog_since_;
}

std::optional<base::Time> AdaptiveConcurrency::awaits_until(OutboxId task) const {
  if (!is_throttled_) return std::nullopt;
  const auto found = std::ranges::find(overdue_, task, &Overdue::task);
  return found == overdue_.end() ? std::nullopt : std::optional(found->until);
}

cluster::TaskConcurrency AdaptiveConcurrency::limits() const {
  return {.new_tasks = new_.slots(), .retries = retries_.slots()};
}

void AdaptiveConcurrency::set_limit(Window& window, double limit) const {
  window.limit = std::clamp<double>(limit, kFloor, ceiling_);
}

AdaptiveConcurrency::Slot AdaptiveConcurrency::begin(OutboxId task, std::uint32_t attempt,
                                                     base::Time now) {
  const TaskClass task_class = class_of(task);
  base::check(has_room(task_class) || is_exempt(task_class, base::Time::min()),
              "an attempt begins within its limit");
  Window& window = window_of(task_class);
  ++window.running;
  if (task_class == TaskClass::TimedOutAgain) ++later_retries_;
  if (task_class == TaskClass::TimedOutOnce) first_retry_start_ = now;
  return {task, attempt, task_class, now, window.slots() == kFloor && window.running <= kFloor};
}

void AdaptiveConcurrency::release(const Slot& slot) {
  Window& window = window_of(slot.task_class);
  base::check(window.running > 0, "a slot is returned once");
  --window.running;
  if (slot.task_class == TaskClass::TimedOutAgain) --later_retries_;
}

void AdaptiveConcurrency::succeed(const Slot& slot, base::Time now) {
  release(slot);
  const base::Duration duration = now - slot.began;
  if (slot.began_at_floor) unloaded_duration_ = duration;
  new_evidence_.at_floor = 0;
  // A new task may use another provider, so its success does not show that the outage is over.
  if (slot.task_class != TaskClass::New) retry_evidence_.at_floor = 0;
  exempts_retries_ = false;
  if (slot.task_class != TaskClass::New && duration > timeout_ / 2) slow_retry_end_ = now;
  if (duration > timeout_ / 4) usual_duration_ = std::min(usual_duration_, duration);
  // A quick success shows that the worker has capacity to spare, for tasks of either class.
  if (duration <= usual_duration_ + usual_duration_ / 4) {
    quick_start_ = std::max(quick_start_, slot.began);
    for (Window* each : {&new_, &retries_}) set_limit(*each, each->limit + 1);
    return;
  }
  // The load has slowed this attempt so much that twice the load would make it time out.
  if (duration > timeout_ / 2 && duration / 2 > unloaded_duration_) return;
  Window& own = window_of(slot.task_class);
  set_limit(own, own.limit + slow_step_);
  has_grown_slowly_ |= is_throttled_;
}

void AdaptiveConcurrency::time_out(const Slot& slot, base::Time now) {
  release(slot);
  timed_out_[slot.task] =
      slot.task_class == TaskClass::New ? TaskClass::TimedOutOnce : TaskClass::TimedOutAgain;
  // An attempt that a quick one has overtaken was not slowed by the load.
  const bool is_overtaken = slot.began <= quick_start_;
  if (!is_overtaken) lower_limits(slot, now);
  look_for_outage(slot, is_overtaken);
}

void AdaptiveConcurrency::lower_limits(const Slot& slot, base::Time now) {
  overdue_.push_back({slot.task, slot.attempt, now + timeout_});
  set_limit(retries_, retries_.limit * kLimitAfterTimeout);
  if (retries_.slots() == kFloor && std::exchange(has_grown_slowly_, false))
    slow_step_ = std::max(slow_step_ / 2, kSlowStepMin);
  if (slot.task_class == TaskClass::New) set_limit(new_, new_.limit * kLimitAfterTimeout);
}

void AdaptiveConcurrency::look_for_outage(const Slot& slot, bool is_overtaken) {
  const bool is_new = slot.task_class == TaskClass::New;
  OutageEvidence& evidence = is_new ? new_evidence_ : retry_evidence_;
  if (is_overtaken)
    ++evidence.overtaken;
  else if (slot.began_at_floor)
    ++evidence.at_floor;
  if (evidence.overtaken + evidence.at_floor < kOutageTimeouts) return;
  // The tasks that wait may not need the provider that is down.
  evidence = {};
  if (is_new)
    set_limit(new_, ceiling_);
  else
    exempts_retries_ = true;
}

bool AdaptiveConcurrency::note_exit(OutboxId task, std::uint32_t attempt) {
  const auto is_it = [&](const Overdue& each) {
    return each.task == task && each.attempt == attempt;
  };
  return std::erase_if(overdue_, is_it) > 0;
}

bool AdaptiveConcurrency::note_waiting(TaskClass task_class) {
  base::check(!has_room(task_class), "a task waits only at its limit");
  if (task_class != TaskClass::New && !is_recent(std::exchange(retry_waited_at_, now_)))
    backlog_since_ = now_;
  return window_of(task_class).limit < ceiling_ && !std::exchange(is_throttled_, true);
}

void AdaptiveConcurrency::update(bool has_new_tasks, base::Time now, base::Duration wall_clock) {
  now_ = now;
  wall_clock_ = wall_clock;
  while (deadline() <= now) overdue_.pop_front();
  // A class without tasks has no successes that could raise its limit.
  if (!has_new_tasks && new_.running == 0) new_.limit = ceiling_;
  if (timed_out_.empty()) {
    retries_.limit = new_.limit;
    new_evidence_ = retry_evidence_ = {};
    exempts_retries_ = false;
  }
  is_throttled_ &= std::min(new_.limit, retries_.limit) < ceiling_;
  if (!is_throttled_) slow_step_ = 1;
}

}  // namespace ovid::entities
