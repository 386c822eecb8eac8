#pragma once

// The verdict of a search rests on entities::ApplicationState, which applies outcomes without a
// host. The simulator therefore lets one follow the real host, and compares the two at each step.

#include "entities/check/application_state.hpp"
#include "harness/checkers/entity_model.hpp"

namespace ovid::harness {

/// States, samples of their tables, timers and tasks are compared with the host's table. No single
/// table shows whether a send has taken effect, so sends are compared with the EntityModel, which
/// has checked each against the host. The deadlines of timers are not compared, because a host may
/// move them. Nor are revisions, which a host counts and the explorer hashes.
class ExplorerModel {
 public:
  /// Throws EntityModel::Violation if the two disagree about a partition in which the step has run
  /// a handler or ended a task. `model` must have followed the step already.
  void follow(const EntityModel::Step& step, const EntityModel& model);
  /// Continues from what `model` has read from a backup.
  void restore(const EntityModel& model);

 private:
  entities::ApplicationState state_;
};

}  // namespace ovid::harness
