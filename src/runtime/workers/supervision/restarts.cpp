#include "runtime/workers/supervision/restarts.hpp"

#include <chrono>

#include "core/base/backoff.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::milliseconds kFirstWorkerRestartDelay{100};
/// A request that kills its worker is repeated, and must not keep the others waiting for long.
constexpr std::chrono::seconds kCrashedWorkerRestartDelayMax{1};
constexpr std::chrono::seconds kStableWorkerAge{10};

}  // namespace

void Restarts::follow(const Lifecycle& process, base::Time now) {
  if (process.has_greeted()) {
    has_started_ = true;
    interrupted_starts_ = failed_starts_ = 0;
    if (!std::exchange(obstacle_, {}).why.empty()) log_(base::Severity::Info, "has started");
    if (now >= process.started() + kStableWorkerAge) failures_ = 0;
  }
  const Lifecycle::Ending* ending = process.ending();
  if (!ending) return;
  const bool can_start =
      process.has_greeted() || (ending->cause == Lifecycle::Cause::Interruption &&
                                ++interrupted_starts_ < kInterruptedStartsMax);
  schedule(*ending, can_start, now);
}

base::Duration Restarts::start_timeout(base::Duration first) const {
  return base::backoff(failed_starts_ + 1, first, kWorkerStartTimeout);
}

void Restarts::schedule(const Lifecycle::Ending& ending, bool can_start, base::Time now) {
  if (!can_start) ++failed_starts_;
  due_ = now + base::backoff(++failures_, kFirstWorkerRestartDelay,
                             can_start ? kCrashedWorkerRestartDelayMax : delay_max_);
  if (can_start)
    log_(base::Severity::Warning, ending.why + ", and is restarted");
  else if (std::exchange(obstacle_, ending) != ending)
    log_(base::Severity::Error, ending.why);
}

}  // namespace ovid::workers
