#pragma once

// A final check of an application fails only after settling, which may go on long after the cause.
// This finds the steps of settling that belong in a counterexample.

#include <cstddef>
#include <optional>
#include <ranges>

#include "verify/explore/walk.hpp"

namespace ovid::explore {

/// A schedule, followed by steps of settling.
struct Unrolled {
  /// Beyond `length`, this has the next period of a recurring timer, if that is short.
  Schedule schedule{};
  /// After so many steps the check fails for good, and only timers that recur are pending.
  std::size_t length = 0;

  Schedule cause() const {
    return {schedule.seed, {std::from_range, schedule.steps | std::views::take(length)}, true};
  }
};

/// Settles for one lap after the schedule of `failure`. Returns nullopt unless the model has only
/// applications, and a check then fails.
///
/// If the failure `is_unrolled`, its schedule must have the cause. Settling then has no faults, and
/// the final checks must never pass.
std::optional<Unrolled> unroll_settling(const Model& model, const Trial& failure);

}  // namespace ovid::explore
