#pragma once

// Lets entities::settle() take the steps of an application in an Execution, so that the invariants
// and the trace see them.

#include <cstdint>

#include "agents/entities/check/settle.hpp"
#include "verify/explore/execution.hpp"

namespace ovid::explore {

/// The kind of the warning for work that needed more fuel than a test can afford.
inline constexpr const char* kUnjudgedWarning = "unfinished-work";

/// Returns whether an application has so much pending work that a random walk should end.
bool is_overloaded(const Execution& execution);

/// Calls Execution::abandon() unless the final checks can follow. Returns whether it has taken a
/// step.
bool settle_application(Execution& execution, Index agent, entities::Timers timers,
                        FinalChecks checks, std::uint64_t fuel);

}  // namespace ovid::explore
