#pragma once

// Shortens a failing schedule by delta debugging (A. Zeller, R. Hildebrandt, IEEE TSE 28(2), 2002).

#include <cstddef>
#include <functional>

#include "verify/explore/walk.hpp"

namespace ovid::explore {

/// Returns whether settling has gone on for long before the failure, as it does in a livelock.
inline bool has_settled_long(const Trial& failure) {
  return failure.is_endless || !failure.recurrence.empty();
}

/// Returns whether the execution has ended with this failure. Timers that are known to recur fire
/// for only one lap, after which the same check may show other values.
bool reproduces(const Execution& execution, const Trial& failure);
/// Returns whether it has ended with a failure of the same check, whatever its values.
bool fails_same_check(const Execution& execution, const Trial& failure);

/// Returns whether the schedule has a call from an application's workload or story. A search cannot
/// skip such calls, so even its counterexample may shrink.
bool has_scripted_calls(const Model& model, const Schedule& schedule);

/// Returns a shorter trial that also has a violation, though perhaps another one. The first `kept`
/// steps stay. Once `should_continue` returns false, the shortest trial so far is the result.
Trial shrink(const Model& model, const Trial& failure, const std::function<bool()>& should_continue,
             std::size_t kept = 1);

/// Shrinks a schedule in which the `sometimes` check of this name holds. Calls
/// Model::watch_sometimes.
Schedule shrink_example(const Model& model, const Schedule& example, const std::string& name);

}  // namespace ovid::explore
