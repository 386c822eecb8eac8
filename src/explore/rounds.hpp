#pragma once

// Schedules in rounds: one agent acts, and what follows is delivered within a group, often a bare
// quorum. All other messages are held, so that they can arrive much later. Random steps rarely
// complete one exchange while they keep the messages of another back.

#include <cstdint>
#include <functional>

#include "explore/execution.hpp"

namespace ovid::explore {

/// Starts the agents if necessary. Ends when `go_on` is false, or when nothing more happens.
void take_rounds(Execution& execution, std::uint64_t seed, const std::function<bool()>& go_on);

}  // namespace ovid::explore
