#pragma once

// Decides which steps of a worker a DeterminismCheck repeats, and when. Ovid can neither look into
// that program nor shift its clock, so it repeats steps at once, to vary the order of Go's maps,
// and later in a new process, to vary the clock and the global variables.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "agents/entities/check/determinism.hpp"
#include "runtime/workers/worker_application.hpp"
#include "verify/explore/application/application_checks.hpp"

namespace ovid::explore {

/// Used on one thread. A difference ends the command, through ApplicationChecks::give_up.
class RepeatedSteps {
 public:
  /// Borrows `checks`.
  RepeatedSteps(const std::shared_ptr<workers::WorkerApplication>& code, ApplicationChecks& checks);
  RepeatedSteps(const RepeatedSteps&) = delete;

  /// Runs a handler, and compares its outcome with all that the same step has had.
  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment);
  /// Runs the body of a task against fakes, and compares some of its runs with repetitions.
  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment);
  /// Repeats a sample of all steps in a new process, if that sample has grown. That has to be in a
  /// later second of the clock, for which it waits only once.
  void repeat_sample();

 private:
  /// Runs a step again in the second child, and compares the two runs.
  using Repetition = std::function<void()>;

  void examine_new(const std::string& shape, Repetition repeat);
  void report(const std::string& difference) const;

  workers::WorkerApplication& code_;
  ApplicationChecks& checks_;
  entities::DeterminismCheck determinism_;  // It runs the code in the second child.
  std::unordered_map<std::string, entities::Outcome> outcomes_;  // by all inputs of a step
  std::size_t outcomes_bytes_ = 0;
  std::map<std::string, std::uint64_t> steps_by_shape_;
  std::vector<Repetition> sample_;
  /// The end of the second in which the sample has last grown, unless it was repeated since.
  std::optional<std::chrono::system_clock::time_point> sample_due_;
  bool has_waited_ = false;
};

}  // namespace ovid::explore
