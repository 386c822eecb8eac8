#pragma once
// Which values of the simulated nodes are durable, and since when. For the checkers: nobody may see
// anything that an agent has done after it appended a value, before this value was durable.

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "core/wire/envelope.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::sim {

/// Counts the values of each node from 1, in the order in which its agents append them; those of
/// later processes continue the count.
class Commits {
 public:
  explicit Commits(std::size_t nodes) : nodes_(nodes) {}

  void appended(base::NodeId node, agent::AgentId agent) {
    Node& n = nodes_[node.value];
    n.last[agent] = ++n.count;
  }
  /// So many values more are durable. `local`: by the node's clock.
  void synced(base::NodeId node, std::size_t values, base::Time local) {
    Node& n = nodes_[node.value];
    n.syncs[n.durable += values] = {values, wire::microseconds_of(local)};
  }
  /// The process has ended. What was not durable then does not become so.
  void ended(base::NodeId node) {
    Node& n = nodes_[node.value];
    n.durable = n.count;
    n.last.clear();
  }

  /// The last value that the agent has appended in the present process; 0: none.
  std::uint64_t last(base::NodeId node, agent::AgentId agent) const {
    const auto& last = nodes_[node.value].last;
    if (last.empty()) return 0;
    const auto found = last.find(agent);
    return found == last.end() ? 0 : found->second;
  }
  /// The values of the present process up to this one are durable.
  std::uint64_t durable(base::NodeId node) const { return nodes_[node.value].durable; }
  /// Whether the value, of any process, was durable when a message left that has this time
  /// (wire::Envelope::sent).
  bool durable_when(base::NodeId node, std::uint64_t value, std::uint32_t sent) const {
    if (value == 0) return true;
    const auto& syncs = nodes_[node.value].syncs;
    const auto sync = syncs.lower_bound(value);
    if (sync == syncs.end() || value + sync->second.values <= sync->first) return false;
    return static_cast<std::int32_t>(sent - sync->second.at) >= 0;
  }

 private:
  struct Sync {
    std::size_t values = 0;
    std::uint32_t at = 0;
  };
  struct Node {
    std::uint64_t count = 0;
    std::uint64_t durable = 0;                     // up to this one, or lost with their process
    std::map<agent::AgentId, std::uint64_t> last;  // of the present process
    std::map<std::uint64_t, Sync> syncs;           // by the last value that each made durable
  };
  std::vector<Node> nodes_;
};

}  // namespace ovid::sim
