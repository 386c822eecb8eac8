#pragma once

// Decides when the next process of a worker starts, and knows why the latest one could not.

#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include "runtime/workers/supervision/process.hpp"

namespace ovid::workers {

/// A worker that is killed while it starts says nothing about its program, unless that recurs.
inline constexpr std::uint32_t kInterruptedStartsMax = 10;

class Restarts {
 public:
  /// `delay_max` limits the time between the attempts to start a program that cannot start.
  Restarts(base::Duration delay_max, WorkerLog log) : delay_max_(delay_max), log_(std::move(log)) {}

  base::Time due() const { return due_; }
  /// Returns the process that `create` returns. If that throws std::runtime_error, this returns
  /// null, and the error becomes the obstacle.
  template <typename Create>
  auto launch(const Create& create, base::Time now) -> decltype(create()) try {
    return create();
  } catch (const std::runtime_error& error) {
    schedule({Lifecycle::Cause::Crash, std::string("cannot be created: ") + error.what()}, false,
             now);
    return nullptr;
  }
  /// Call it for the current process after each of its work(), up to the one in which it ends.
  void follow(const Lifecycle& process, base::Time now);

  /// Returns whether any process has had the expected code.
  bool has_started() const { return has_started_; }
  /// Returns why the latest process could not start, as the rest of a sentence; or nothing.
  const std::string& obstacle() const { return obstacle_.why; }
  /// Returns whether the worker has run, and no start has failed since.
  bool can_start() const { return has_started_ && obstacle().empty(); }
  /// Returns the time for the next start in a serving box. It doubles with each start that fails,
  /// because requests no longer wait once there is an obstacle.
  base::Duration start_timeout(base::Duration first) const;
  /// Returns whether the obstacle is that the program has changed.
  bool has_found_other_code() const { return obstacle_.cause == Lifecycle::Cause::OtherCode; }

 private:
  void schedule(const Lifecycle::Ending& ending, bool can_start, base::Time now);

  const base::Duration delay_max_;
  const WorkerLog log_;
  base::Time due_{};
  std::uint32_t failures_ = 0;            // of processes that have not lived long
  std::uint32_t interrupted_starts_ = 0;  // in a row
  std::uint32_t failed_starts_ = 0;       // since the obstacle arose
  bool has_started_ = false;
  Lifecycle::Ending obstacle_;
};

}  // namespace ovid::workers
