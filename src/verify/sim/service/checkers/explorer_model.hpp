#pragma once

// The verdict of a search rests on entities::ApplicationState, which applies outcomes without a
// host. The simulator therefore lets one follow the real host, and compares the two at each step.

#include <map>
#include <string>
#include <utility>

#include "agents/entities/check/application_state.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

/// States, samples of their tables, timers and tasks are compared with the host's table. No single
/// table shows whether a send has taken effect, so sends are compared with the EntityModel, which
/// has checked each against the host. Revisions are not compared, because a host counts them and
/// the explorer hashes them.
///
/// The host must also keep two rules on which the explorer relies: it fires the timers of an entity
/// in the order of their deadlines, and it forgets no workflow before its retention has passed.
class ExplorerModel {
 public:
  /// Throws EntityModel::Violation if the two disagree about a partition in which the step has run
  /// a handler or ended a task. `model` must have followed the step already.
  void follow(const EntityModel::Step& step, const EntityModel& model);
  /// Continues from what `model` has read from a backup.
  void restore(const EntityModel& model);
  const entities::ApplicationState& state() const { return state_; }

 private:
  /// By timer, this names a later one that has fired before it in the current step.
  using Overtaken = std::map<std::pair<entities::EntityId, entities::TimerOrder::Id>, std::string>;

  void follow_timers(const entities::Observation& seen, Overtaken& overtaken);
  /// Frees the timers that are parked or wait for capacity from the order, and checks the others.
  void check_timers(const EntityPartition& hosted, const Overtaken& overtaken);

  entities::ApplicationState state_;
  /// These are apart from the state, which would copy them at each step.
  std::map<entities::EntityId, entities::TimerOrder> orders_;
};

}  // namespace ovid::service_sim
