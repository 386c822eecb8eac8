#pragma once

// The world as simulated clients and operators see it. The code under test never gets it.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "core/store/contents.hpp"
#include "ovid/base/time.hpp"
#include "verify/sim/faults/action.hpp"

namespace ovid::sim {

/// A node is about to lose the tail of its log, or to get an older copy of its disk.
struct DiskLoss {
  base::NodeId node;
  /// The checkpoint of a stream. Nothing for another node that is down.
  std::function<std::optional<std::string>(base::NodeId, std::uint16_t stream)> read;
  /// The same for the copy; empty if the log is to be cut.
  std::function<std::optional<std::string>(std::uint16_t stream)> read_copy{};
};
using PermitLoss = std::function<bool(const DiskLoss&)>;

class Control {
 public:
  virtual ~Control() = default;
  /// The true time, which no node's clock shows.
  virtual base::Time now() const = 0;
  /// Whether the workload has ended. From then on, clients make only their final requests.
  virtual bool idle() = 0;
  /// Begins an unscheduled action after the current turn. Its `at` is ignored.
  virtual void inject(Action action) = 0;
  /// When the node last had a fault or was starting; now() if that is still so.
  virtual base::Time last_fault(base::NodeId /*node*/) const { return now(); }
  /// The same for the path between two nodes, in either direction. A poor one counts as healthy.
  virtual base::Time last_path_fault(base::NodeId /*a*/, base::NodeId /*b*/) const { return now(); }
  /// Whether any fault has begun.
  virtual bool has_had_fault() const { return true; }
  /// Whether a partition, a block or a hold keeps messages from passing now.
  virtual bool is_blocked(base::NodeId /*from*/, base::NodeId /*to*/) const { return false; }
  /// The node takes a turn at this time or before. Each turn forgets all such requests.
  virtual void wake_at(base::NodeId /*node*/, base::Time /*at*/) {}
  /// A long task that the run waits for has advanced, so the wait begins anew.
  virtual void note_progress() {}
  /// Whether the run has a trace or a recording.
  virtual bool traces_agents() const { return false; }
  /// Adds one step or event to both, at the present time.
  virtual void trace_agents(std::span<observe::AgentEvent> /*events*/) {}
  /// Whether no path is ever poor, and syncs take at most 50 ms unless a fault slows them down.
  virtual bool is_fast() const { return false; }
  /// The handler gets each `shutdown` of a live node, and injects a crash when the node has ended.
  /// Without a call, that happens at once.
  virtual void on_shutdown(const std::function<void(const Action&)>& /*handler*/) {}
  /// What a process would read from the node's disk now. Valid until the end of the turn.
  virtual std::vector<store::File> files_of(base::NodeId /*node*/) { return {}; }
  /// Without a call, `disk_cut` and `disk_rollback` are mere crashes.
  virtual void restrict_losses(const PermitLoss& /*permit*/) {}
};

}  // namespace ovid::sim
