#pragma once

// Random walks, and the fault-free run that must precede the final checks.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "verify/explore/execution.hpp"

namespace ovid::explore {

/// The result of running a schedule.
struct Trial {
  Schedule schedule{};  ///< the steps that were possible, up to a violation
  std::optional<std::string> violation{};
  std::uint64_t digest = 0;
  FinalChecks checks = FinalChecks::All;  ///< the final checks that were selected
  bool is_endless = false;                ///< Settling was abandoned.
  std::string recurrence{};               ///< as in Execution
  bool is_unrolled = false;  ///< The schedule includes the settling that causes the violation.
};

/// Settling has stages: the first only reconnects and delivers, and later ones add more and more
/// timers, in the order of their deadlines, and for FinalChecks::All also calls. An application
/// settles by its own rule (agents/entities/check/settle.hpp) in the first stage, and after those
/// calls.
inline constexpr int kSettleStages = 8;
void settle(Execution& execution, int stages, FinalChecks checks, std::uint64_t fuel,
            entities::Timers timers = entities::Timers::All);
/// Returns the next number of stages that can make a difference.
int more_stages(const Model& model, int stages);

/// Runs a schedule, skipping disabled steps. A final check fails only if it does so after each of
/// the first `stages_max` stages of settling; since it can run only once, the schedule is replayed
/// for each stage. If the checks hold only after further calls, those that forbid such calls are
/// run again without any. With fewer than all stages, applications also get less fuel.
/// With `skips_checks`, their invariants see only the state after the last step.
Trial run_schedule(const Model& model, const Schedule& schedule, int stages_max = kSettleStages,
                   bool skips_checks = false);

/// Starts the agents if necessary, and takes random steps up to the length of a walk, or until
/// `should_continue` returns false.
void take_random_steps(Execution& execution, std::uint64_t seed,
                       const std::function<bool()>& should_continue);
/// Settles for as many stages as the final checks need, and runs them. No step may follow.
Trial run_final_checks(Execution& execution);

/// Continues `prefix` with random steps, whose rates depend on the seed too, and then settles. With
/// an empty prefix, the seed also becomes that of the schedule.
Trial walk(const Model& model, std::uint64_t seed, const Bounds& bounds = {},
           const Schedule& prefix = {});

}  // namespace ovid::explore
