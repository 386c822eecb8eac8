#pragma once

// Runs an application's handlers ahead of the simulation, for entities::settle(): on a copy of the
// explorer's model, without shards, faults or further calls. That tells work that never ends from a
// long chain, and fires the timers that outlast a run. A simulated grid would need minutes for
// either.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "agents/entities/check/application_state.hpp"
#include "agents/entities/check/settle.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

/// Each of these functions may be empty, and may throw an EntityModel::Violation.
struct LookaheadWatcher {
  /// A timer is about to fire at this time after the start.
  std::function<void(base::Duration passed)> on_timer{};
  /// A handler has run, or a task has ended. `before` is the earlier state of the handler's entity.
  std::function<void(const entities::Observation& seen, std::string_view before)> on_step{};
  /// An attempt has run. `before` has the earlier states of the fakes.
  std::function<void(const entities::TaskAttempt& attempt, const entities::AttemptRun& done,
                     const entities::FakeStates& before)>
      on_attempt{};
  std::function<bool()> passes_final_checks{};
};

struct LookaheadStart {
  entities::Application& application;
  const EntityModel& model;  ///< It has the times, and the ids of the tasks.
  const entities::ApplicationState& state;
  const entities::FakeStates& fakes;
  base::Time now{};
  std::uint64_t seed = 0;
  double largest_invented = 0;  ///< see entities::Settleable::Demand
  std::uint64_t fuel = 0;
};

struct LookaheadResult {
  entities::Settled settled{};
  std::string last_work{};                         ///< names a message or a task
  std::optional<entities::EntityId> last_timer{};  ///< the entity whose timer has fired last
};

LookaheadResult look_ahead(const LookaheadStart& start, entities::Timers timers,
                           const LookaheadWatcher& watcher = {});

}  // namespace ovid::service_sim
