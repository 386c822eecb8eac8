#pragma once

// How clients, operators, faults and checkers take part in the run of a service file. Each has a
// file of its own, and is listed in the constructor of ServiceRun.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/cluster/replica/context.hpp"

namespace ovid::service_sim {

class SimulatedBox;

/// Owned by a box's process, and destroyed before its supervisor.
class Client {
 public:
  virtual ~Client() = default;
  /// Called inside a turn of the box, on average every 0.2 s.
  virtual void tick() = 0;
  /// Sees each event of the box before the supervisor, which does not get it if this returns true.
  /// Timer ids below 16 are taken.
  virtual bool intercept(const agent::Event& /*event*/, agent::Effects& /*effects*/) {
    return false;
  }
  /// After the supervisor has done the work of a turn.
  virtual void turn_ended() {}
  /// A request that must still be answered before the run may end.
  virtual std::optional<std::string> pending() const { return std::nullopt; }
};

/// Owned by the run, so it outlives all processes. Reports violations with ServiceRun::fail.
class Plugin {
 public:
  virtual ~Plugin() = default;

  /// Before the supervisor of a new process is made.
  virtual void configure(cluster::Settings& /*settings*/) {}
  /// After that, and before its first step: the time to add clients.
  virtual void started(SimulatedBox& /*box*/) {}
  /// Like Client::tick, for every box.
  virtual void tick(SimulatedBox& /*box*/) {}
  /// In every turn of every box, before its supervisor does the turn's work.
  virtual void turn_ends(SimulatedBox& /*box*/) {}
  /// A replica on this box has applied a step or served a read; see cluster::Observer.
  virtual void stepped(SimulatedBox& /*box*/, const cluster::Machine& /*machine*/,
                       const cluster::Input& /*input*/, const cluster::Step& /*step*/,
                       bool /*is_read*/) {}
  virtual void decided(cluster::GroupId /*group*/, paxos::Slot /*slot*/,
                       std::string_view /*command*/) {}
  /// The leader on this box proposes other voters.
  virtual void proposed(SimulatedBox& /*box*/, cluster::GroupId /*group*/,
                        const cluster::Voters& /*voters*/) {}
  virtual void applied(const cluster::Machine& /*machine*/) {}
  /// The unreliable network has lost a message, perhaps before the step that sends it is traced.
  virtual void lost(std::uint64_t /*trace_id*/) {}
  /// The agent's data is about to be replaced by a backup. Repeated for each attempt.
  virtual void restoring(const std::string& /*agent*/, std::uint64_t /*token*/) {}
  /// That restore has taken effect, at most a turn ago.
  virtual void restored(const std::string& /*agent*/, std::uint64_t /*token*/,
                        const std::vector<cluster::Image>& /*images*/) {}
  /// A majority of one of the agent's groups has been wiped. That lasts until it is restored.
  virtual void lost_majority(const std::string& /*agent*/) {}
  /// Overrides the rule that a disk is wiped only if every group keeps a majority.
  virtual std::optional<bool> permit_wipe(cluster::BoxNumber /*box*/) { return std::nullopt; }

  /// What must still happen before the run may end. Not asked if a fault is permanent.
  virtual std::optional<std::string> pending() const { return std::nullopt; }
  /// Runs the final checks.
  virtual void finish() {}
  /// Whole lines for the summary, such as "checked: ...\n".
  virtual std::string describe() const { return {}; }
};

}  // namespace ovid::service_sim
