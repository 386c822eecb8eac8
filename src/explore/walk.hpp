#pragma once

// Random walks, and the fault-free run that must precede the final checks.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "explore/execution.hpp"

namespace ovid::explore {

/// The result of running a schedule.
struct Trial {
  Schedule schedule{};  ///< the steps that were possible, up to a violation
  std::optional<std::string> violation{};
  std::uint64_t digest = 0;
  FinalChecks checks = FinalChecks::All;  ///< that it has settled for
};

/// Settling has stages: the first only reconnects and delivers, and later ones add more and more
/// timers, in the order of their deadlines, and for FinalChecks::All also calls.
inline constexpr int kSettleStages = 8;
void settle(Execution& execution, int stages, FinalChecks checks);

/// Skips steps that are not possible. A final check fails only if it does so after each of the
/// first `patience` stages; since it can run only once, the schedule is repeated for each stage.
/// If they hold only after calls, it settles again without any, for the checks that do not allow
/// them.
Trial run_schedule(const Model& model, const Schedule& schedule, int patience = kSettleStages);

/// Starts the agents if necessary. Ends after the length of a walk, or when `go_on` is false.
void take_random_steps(Execution& execution, std::uint64_t seed,
                       const std::function<bool()>& go_on);
/// Settles for as long as they need. No step may follow.
Trial run_final_checks(Execution& execution);

/// Continues `prefix` with random steps, whose rates depend on the seed too, and then settles. An
/// empty prefix takes this seed for its own.
Trial walk(const Model& model, std::uint64_t seed, const Bounds& bounds = {},
           const Schedule& prefix = {});

}  // namespace ovid::explore
