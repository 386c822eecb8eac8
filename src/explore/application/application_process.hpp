#pragma once

// What a Process runs in the place of an application's agent. Its steps are those of the entities:
// a call, the oldest message from one entity to another, a timer, or the end of a task. Entities
// cannot observe restarts, duplicates or the failed attempts of tasks, so those are no steps.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/machine/instance.hpp"
#include "core/observe/agent_event.hpp"
#include "explore/application/handlers.hpp"
#include "explore/model.hpp"

namespace ovid::explore {

/// A value, which borrows its model.
class ApplicationProcess {
 public:
  using Item = entities::ApplicationState::Item;

  ApplicationProcess(const Model& model, Index agent, std::uint64_t seed)
      : model_(model), handlers_(*model.agents[agent].handlers), seed_(seed) {}

  /// Takes a start, the delivery of a call, or a timer whose id is the sequence number of one of
  /// moves(). The step fails if a handler throws, or if its event would be parked.
  cluster::Step run(const agent::Event& event, agent::StepTime time, cluster::Chooser& chooser);

  const entities::ApplicationState& state() const { return state_; }
  /// Returns the messages, tasks and timers that can be next, in an order that equal states share.
  std::vector<const Item*> moves() const;
  /// The calls so far count only if checks read them, and deadlines only `with_deadlines`.
  std::string comparable_state(bool with_deadlines) const;

  /// If set, it gets the events of all steps. Those of a call do not name its caller.
  std::vector<observe::AgentEvent>* trace = nullptr;

 private:
  class Turn;

  void call(Turn& turn, const agent::Delivery& request);
  void take(Turn& turn, const Item& item);
  void end_task(Turn& turn, const Item& task);
  /// Runs a handler and applies its outcome, or fails the turn.
  entities::Reply handle(Turn& turn, entities::Observation step);
  /// Runs the default queries of this entity, or of all if it is null.
  void run_queries(Turn& turn, const entities::EntityId* entity);
  void trace_handler(const entities::Observation& step) const;

  const Model& model_;
  Handlers& handlers_;
  const std::uint64_t seed_;
  entities::ApplicationState state_;
  std::uint64_t next_sequence_ = 1;
  std::uint64_t samples_ = 0;  // choices that had too many options, and took a random one
};

}  // namespace ovid::explore
