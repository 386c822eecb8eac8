#pragma once

// Tells messages that never end from a long chain. A simulated grid would need minutes for that, so
// the handlers run ahead on a copy of the model, without shards, faults or further calls.

#include <cstdint>

#include "entities/application.hpp"
#include "harness/checkers/entity_model.hpp"

namespace ovid::harness {

/// Messages count as endless if one call, timer or result causes more than this. A message counts
/// once more for each KiB of its arguments and its receiver's state, but at most 25 times.
inline constexpr std::uint64_t kCausedMessagesMax = 50'000;

struct MessageForecast {
  bool is_endless = false;
  std::uint64_t messages = 0;      ///< that are still to come, unless they are endless
  std::uint64_t handler_runs = 0;  ///< which the forecast has cost
};

/// Follows the messages with this Work::origin. Each takes a millisecond, and meanwhile the other
/// messages, the timers and the tasks go on, since any of them may end a loop.
MessageForecast forecast_messages(entities::Application& application, const EntityModel& model,
                                  std::uint64_t origin, entities::FakeStates fakes, base::Time now);

}  // namespace ovid::harness
