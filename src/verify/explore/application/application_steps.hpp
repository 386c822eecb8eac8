#pragma once

// Schedules the guided rollouts of applications, as rounds.hpp does for agents. Most work ends
// before the next call, and timers are rare, because a timeout usually ends a scenario early.

#include <cstdint>
#include <functional>
#include <map>

#include "verify/explore/application/call_generator.hpp"

namespace ovid::explore {

/// It has one for each release without a workload.
using CallGenerators = std::map<const Handlers*, CallGenerator>;

/// Starts the agents if necessary, and takes steps of the applications until `should_continue`
/// returns false or they stay idle.
void take_application_steps(Execution& execution, std::uint64_t seed, CallGenerators& generators,
                            const std::function<bool()>& should_continue);

}  // namespace ovid::explore
