#pragma once

// One seed's run of a configuration: the invariants and workloads of its agent kinds, and whatever
// else outlives the simulated processes. A subclass makes the boxes.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/campaign.hpp"
#include "verify/sim/service/clients/scripted.hpp"

namespace ovid::service_sim {

inline constexpr base::Duration kThinkTimeMax = std::chrono::milliseconds(300);

/// This precedes the names of skipped checks in sim::Coverage::skipped.
inline constexpr const char* kUnhealedFault = "where a fault never healed: ";

app::RandomBelow generator_of(std::uint64_t seed);

/// Owned by its cast, which outlives the agents that it makes. Used by one thread.
class Run {
 public:
  Run(config::Configuration configuration, std::shared_ptr<const app::AgentKinds> all_kinds,
      std::uint64_t of);
  Run(const Run&) = delete;
  virtual ~Run() = default;

  static sim::Cast cast_of(const std::shared_ptr<Run>& run);
  /// Lines for the summary that say what is checked.
  virtual std::string describe() const;

  const app::AgentKind& kind_of(config::PhysicalId agent) const;
  /// Its unique words begin with `agent` and `incarnation`.
  app::WorkloadContext context_of(config::PhysicalId agent, int incarnation) const;

  const config::Configuration grid;
  const std::shared_ptr<const app::AgentKinds> kinds;
  const std::uint64_t seed;
  sim::Coverage coverage;

 protected:
  /// The agents of a process that starts.
  virtual std::vector<node::Hosted> make_box(const sim::Birth& birth) = 0;
  /// Permits a wipe, and remembers it, if all data of the box is redundant.
  virtual bool permit_wipe(base::NodeId box) = 0;
  virtual bool restless() const;
  /// What the run still waits for once the faults have stopped.
  virtual std::optional<std::string> pending() const;
  /// Whether finish() takes further steps of this type, and so must decide its liveness.
  virtual bool defers_liveness(const std::string& /*type*/) const { return false; }
  /// Runs the final checks, and returns the first violation.
  virtual std::optional<std::string> finish();
  /// What the simulator itself checks of this agent; may be empty.
  virtual std::string builtin_check(config::PhysicalId agent) const;
  /// Whether the agent runs now, if its box does.
  virtual bool is_deployed(config::PhysicalId /*agent*/) const { return true; }

  /// Null if the agent's kind has no invariants.
  std::shared_ptr<agent::Promises> invariants_of(config::PhysicalId agent) const;
  /// Shows the agent's steps to its invariants, and adds a terminal client if it is interactive.
  std::unique_ptr<agent::Agent> instrument(std::unique_ptr<agent::Agent> agent,
                                           config::PhysicalId id, int incarnation,
                                           sim::Control& control);
  /// Counts the agent's visits to rare states.
  std::unique_ptr<agent::Agent> count_states(std::unique_ptr<agent::Agent> agent);

  std::map<std::string, std::shared_ptr<agent::Promises>> invariants_;  // by type

 private:
  /// The first liveness property that has not held yet.
  std::optional<std::string> unmet_liveness();
  app::TerminalWorkload terminal_workload(config::PhysicalId agent, int incarnation) const;

  std::map<config::PhysicalId, box::Scripted::Progress> terminal_clients_;  // the latest of each
  std::set<std::string> live_;      // the types whose liveness properties have held
  std::set<std::string> deferred_;  // the types whose liveness finish() decides
};

}  // namespace ovid::service_sim
