#include "verify/sim/service/checkers/task_model.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"

namespace ovid::service_sim {
namespace {

/// The upper half of cluster::code_id() is the version, and no two simulated releases share one.
constexpr int kCodeHashBits = 32;

}  // namespace

std::optional<entities::Observation::Kind> TaskModel::follow(const Report& report) {
  using End = entities::TaskResult::End;
  using Kind = entities::Observation::Kind;
  const entities::TaskResult& result = report.finish.result;
  if (result.end == End::Expired)
    return has_expired(report) ? std::optional(Kind::GaveUp) : std::nullopt;
  const FakedAttempt& attempt = attempt_behind(report);
  if (result.ends_task()) return Kind::Ended;
  if (progress.is_unstorable) return std::nullopt;
  if (result.end != End::Unstorable)
    return fails_for_good(report, attempt) ? std::optional(Kind::GaveUp) : std::nullopt;
  if (progress.is_orphan || !open.task.then) return Kind::Ended;
  if (!result.text.ends_with(kExpectedException))
    throw EntityViolation(
        fmt::format("{} would be parked, because the result of its fake cannot be stored: {}",
                    text(), result.text));
  progress.is_unstorable = true;
  progress.attempts = std::max(progress.attempts, report.finish.attempt);
  return std::nullopt;
}

/// A result may be reported with the number of a later attempt, which it has overtaken. A former
/// leader reports a crash as a plain failure.
const FakedAttempt& TaskModel::attempt_behind(const Report& report) const {
  using End = entities::TaskResult::End;
  const entities::TaskResult& result = report.finish.result;
  const bool may_be_timeout = result.end == End::Failed && !result.retry_after;
  if (report.real)
    for (const FakedAttempt& each : report.real->attempts) {
      if (!result.is_final() && each.started.number != report.finish.attempt) continue;
      if (each.result && checked_result(*each.result) == result) return each;
      if (may_be_timeout && each.result && each.result->end == End::Crashed) return each;
      if (may_be_timeout && each.may_have_timed_out(report.latest)) return each;
    }
  throw EntityViolation(fmt::format("no attempt of {} has had the end that is reported: {}", text(),
                                    base::shown(result.text)));
}

bool TaskModel::has_expired(const Report& report) const {
  const std::optional<base::Duration>& limit = report.declared.give_up_after;
  if (!limit || progress.is_unstorable || is_provisional ||
      report.time < progress.since.value_or(report.time) + *limit)
    return false;
  if (const base::Duration early = limits_from + *limit - report.latest; early > base::Duration())
    throw EntityViolation(
        fmt::format("the deadline of {} has passed {:.3f} ms early", text(), base::in_ms(early)));
  return true;
}

/// Each attempt counts at most once as a failure and once as a crash, which may follow its timeout.
/// Nothing counts while the task is parked.
bool TaskModel::fails_for_good(const Report& report, const FakedAttempt& attempt) {
  using End = entities::TaskResult::End;
  const entities::TaskResult& result = report.finish.result;
  if (is_parked(report.version)) return false;
  if (result.end == End::Crashed && report.finish.attempt > progress.crashed_attempt) {
    if (progress.crashed_code >> kCodeHashBits != report.version) progress.crashes = 0;
    progress.crashed_code = std::uint64_t{report.version} << kCodeHashBits;
    progress.crashed_attempt = report.finish.attempt;
    ++progress.crashes;
  }
  if (report.finish.attempt <= progress.attempts) return false;
  progress.attempts = report.finish.attempt;
  if (const auto& asked = result.retry_after) {
    const base::Time until = attempt.answered + *asked - *asked / FakedAttempt::kDriftDivisor;
    if (!delay || delay->until < until) delay = Delay{progress.attempts, until};
  }
  if (result.end == End::Interrupted) return false;
  ++progress.failures;
  return report.declared.attempts && progress.failures >= *report.declared.attempts;
}

void TaskModel::restart(base::Duration time, base::Time caused) {
  progress = {.is_orphan = progress.is_orphan, .attempts = progress.attempts, .since = time};
  limits_from = caused;
  delay.reset();
}

bool TaskModel::may_be_parked() const {
  return progress.is_parked(progress.crashed_code);
}

bool TaskModel::is_parked(std::uint32_t version) const {
  return progress.is_unstorable ||
         (may_be_parked() && progress.crashed_code >> kCodeHashBits == version);
}

std::string TaskModel::text() const {
  return fmt::format("the task {} of {}", open.task.name, text_of(open.entity));
}

}  // namespace ovid::service_sim
