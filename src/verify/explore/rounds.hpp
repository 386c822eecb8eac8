#pragma once

// Schedules in rounds: one agent acts, and what follows is delivered within a group, often a
// minimal quorum. All other messages are held, so that they can arrive much later. Random steps
// rarely complete one exchange while they keep the messages of another back.

#include <cstdint>
#include <functional>

#include "verify/explore/execution.hpp"

namespace ovid::explore {

/// Starts the agents if necessary, and runs rounds until `should_continue` returns false or the
/// agents stay idle.
void take_rounds(Execution& execution, std::uint64_t seed,
                 const std::function<bool()>& should_continue);

}  // namespace ovid::explore
