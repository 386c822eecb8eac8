#pragma once

// Runs an application's handlers ahead on a copy of the model, without shards, faults or further
// calls. That tells messages that never end from a long chain, and fires the timers that outlast a
// run. A simulated grid would need minutes for either.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "entities/application.hpp"
#include "harness/checkers/entity_model.hpp"

namespace ovid::harness {

/// Messages count as endless if one call, timer or result causes more than this. A message counts
/// once more for each KiB of its arguments and its receiver's state, but at most 25 times.
inline constexpr std::uint64_t kCausedMessagesMax = 50'000;

/// Returns the violation of a run in which this send is part of such a loop.
std::string endless_messages_text(const entities::Schema& schema, const entities::Event& send);

struct MessageForecast {
  bool is_endless = false;
  std::uint64_t messages = 0;      ///< that are still to come, unless they are endless
  std::uint64_t handler_runs = 0;  ///< which the forecast has cost
};

/// Follows the messages with this Work::origin. Each takes a millisecond, and meanwhile the other
/// messages, the timers and the tasks go on, since any of them may end a loop.
MessageForecast forecast_messages(entities::Application& application, const EntityModel& model,
                                  std::uint64_t origin, entities::FakeStates fakes, base::Time now);

/// Observes fire_remaining_timers(). Each function may throw an EntityModel::Violation.
struct AftermathWatcher {
  /// A timer is about to fire at this time after the run.
  std::function<void(base::Duration passed)> on_timer{};
  /// A handler has run, or a task has ended. `before` is the earlier state of the handler's entity.
  std::function<void(const entities::Observation& seen, std::string_view before)> on_step{};
  /// An attempt has run. `before` has the earlier states of the fakes.
  std::function<void(const entities::TaskAttempt& attempt, const entities::AttemptRun& done,
                     const entities::FakeStates& before)>
      on_attempt{};
  /// Returns whether it may stop, although some timers or tasks keep recurring.
  std::function<bool()> is_content{};
};

struct Aftermath {
  std::optional<entities::EntityId> recurring{};  ///< an entity with a timer or a task left
  /// A timer with a short chain has not fired, because an earlier chain was too long.
  bool is_cut_short = false;
  std::uint64_t handler_runs = 0;
};

/// Takes all work that the model has left, in the order of time. It takes at most 64 timers and
/// tasks in a row, or 1,000 if it is then cut short or the watcher is not content. No timer fires
/// after a chain has reached the limit. Throws an EntityModel::Violation if messages or the
/// attempts of a task never end.
Aftermath fire_remaining_timers(entities::Application& application, const EntityModel& model,
                                entities::FakeStates fakes, base::Time now, std::uint64_t seed,
                                const AftermathWatcher& watcher);

}  // namespace ovid::harness
