#pragma once
// The base class of invariant checkers, which `ovid sim` and `ovid explore` run beside the agents.
// Real nodes do not run them.

#include <cstdint>

#include "ovid/agent/promises.hpp"

namespace ovid::agent {

/// Observes every step of all agents of one kind, across restarts, and calls report_violation()
/// when an invariant does not hold. Each run has its own checker (AgentKind::set_invariants).
/// Override the handlers that you need; each step calls the first four in the order below.
///
/// The base class also offers invariant_names(), covers_agent() and tolerates_wipe().
class InvariantChecker : public Promises {
 public:
  /// Announces the agent, by its id in the configuration, whose step follows.
  virtual void before_step(std::uint16_t /*agent*/) {}
  virtual void on_event(const Event& /*event*/) {}
  /// Receives the effects of the step, in the order in which the agent issued them.
  virtual void on_effect(const Effect& /*effect*/) {}
  virtual void after_step() {}
  /// Announces that no fault begins or ends from now on. Permanent faults remain in force.
  virtual void after_faults() {}
  /// Announces the end of the run, for final checks.
  virtual void after_run() {}

  // The host calls the handlers through the interface of the base class.
  void turn_of(std::uint16_t agent) final { before_step(agent); }
  void event(const Event& input) final { on_event(input); }
  void effect(const Effect& output) final { on_effect(output); }
  void stepped() final { after_step(); }
  void calm() final { after_faults(); }
  void finish() final { after_run(); }
};

}  // namespace ovid::agent
