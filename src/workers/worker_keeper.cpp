#include "workers/worker_keeper.hpp"

#include <chrono>
#include <stdexcept>

#include <fmt/format.h>

#include "entities/partition_calls.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::milliseconds kFirstWorkerRestartDelay{100};
/// A task that kills its worker is repeated, and must not keep the other tasks waiting for long.
constexpr std::chrono::seconds kCrashedWorkerRestartDelayMax{1};
constexpr std::chrono::seconds kTaskWorkerRestartDelayMax{30};
constexpr std::chrono::seconds kHandlerWorkerRestartDelayMax{5};
constexpr std::chrono::seconds kStableWorkerAge{10};
/// A worker that is killed while it starts says nothing about its program, unless that recurs.
constexpr std::uint32_t kInterruptedStartsMax = 10;

}  // namespace

std::unique_ptr<WorkerProcess> WorkerKeeper::spawn(base::Time now) try {
  return std::make_unique<WorkerProcess>(setup_, epoll_, now);
} catch (const std::runtime_error& error) {
  has_found_other_code_ = false;
  schedule_restart(fmt::format("cannot be created: {}", error.what()), false, now);
  return nullptr;
}

void WorkerKeeper::follow(const WorkerProcess& process, base::Time now) {
  if (process.has_greeted()) {
    has_started_ = true;
    interrupted_starts_ = 0;
    if (!std::exchange(obstacle_, {}).empty()) log(base::Severity::Info, "has started");
    if (now >= process.started() + kStableWorkerAge) failures_ = 0;
  }
  if (!process.end()) return;
  const bool can_start = process.has_greeted() || (process.was_interrupted() &&
                                                   ++interrupted_starts_ < kInterruptedStartsMax);
  if (!can_start) has_found_other_code_ = process.has_other_code();
  schedule_restart(*process.end(), can_start, now);
}

void WorkerKeeper::schedule_restart(const std::string& why, bool can_start, base::Time now) {
  const auto limit = can_start                                   ? kCrashedWorkerRestartDelayMax
                     : setup_.role == WorkerProcess::Role::Tasks ? kTaskWorkerRestartDelayMax
                                                                 : kHandlerWorkerRestartDelayMax;
  restart_at_ = now + entities::backoff(++failures_, kFirstWorkerRestartDelay, limit);
  if (can_start)
    log(base::Severity::Warning, why + ", and is restarted");
  else if (std::exchange(obstacle_, why) != why)
    log(base::Severity::Error, why);
}

}  // namespace ovid::workers
