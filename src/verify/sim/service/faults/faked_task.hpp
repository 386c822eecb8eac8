#pragma once

// What has really become of a task in a simulation, whatever its boxes believe. FakeTasks writes
// these records, and the checkers read them. All times are true times.

#include <cstdint>
#include <deque>
#include <optional>

#include "agents/entities/application.hpp"

namespace ovid::service_sim {

struct FakedAttempt {
  /// The clock of a box gains less than a duration divided by this.
  static constexpr int kDriftDivisor = 50;

  bool may_have_timed_out(base::Time now) const {
    return (result ? answered : now) >= began + started.timeout - started.timeout / kDriftDivisor;
  }

  entities::TaskAttempt started;
  base::Time began{};
  std::optional<entities::TaskResult> result{};  ///< once its box has it
  base::Time answered{};
  bool is_signalled = false;
};

struct FakedTask {
  /// The result or refusal with which every attempt answers, once one has had it. A task that uses
  /// fakes has one only if it gives up.
  std::optional<entities::TaskResult> result{};
  bool gives_up = false;  ///< `result` stands in for a limit that a short run would not reach.
  std::deque<FakedAttempt> attempts{};
  std::uint32_t exceptions = 0;  ///< how often in a row its body has raised one
};

}  // namespace ovid::service_sim
