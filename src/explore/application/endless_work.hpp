#pragma once

// The final checks wait until an application has no message in flight and no open task. This takes
// those steps, and decides when they will never end.

#include "explore/execution.hpp"

namespace ovid::explore {

/// Returns whether an application has so much pending work that a random walk should end.
bool is_overloaded(const Execution& execution);

/// Takes the application's oldest message or task until there is none. If that goes on, it also
/// fires timers and lets time pass, and then calls Execution::abandon(). Returns whether it has
/// taken a step.
bool finish_work(Execution& execution, Index agent);

}  // namespace ovid::explore
