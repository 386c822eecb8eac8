#pragma once

// Schedules the guided rollouts of applications, as rounds.hpp does for agents. Most work ends
// before the next call, and timers are rare, because a timeout usually ends a scenario early.

#include <cstdint>
#include <functional>
#include <map>

#include "verify/explore/application/story_variations.hpp"

namespace ovid::explore {

/// What makes the calls of rollouts that no workload or story has.
struct CallSources {
  /// There is one for each release without a workload, and for each story that is varied.
  std::map<const Handlers*, CallGenerator> generators;
  std::map<Index, StoryVariations> variations;  ///< by the story's caller
};

/// Starts the agents if necessary, and takes steps of the applications until `should_continue`
/// returns false or they stay idle.
void take_application_steps(Execution& execution, std::uint64_t seed, CallSources& sources,
                            const std::function<bool()>& should_continue);
/// Starts the agents, and takes the plain path of the stories: each call waits for the work of the
/// previous one, and no attempt has a fault.
void follow_stories(Execution& execution);

}  // namespace ovid::explore
