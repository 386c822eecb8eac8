#pragma once
// What can be seen of a simulated node: each event and effect of its agents, and what leaves it.

#include <cstddef>
#include <string>

#include "core/observe/event.hpp"
#include "ovid/agent/effect.hpp"
#include "ovid/agent/event.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::sim {

class Host;
struct Packet;
struct Unfinished;

/// Called during turns, in the order in which things happen; must not change anything. The default
/// implementations do nothing.
class Observer {
 public:
  virtual ~Observer() = default;
  /// Before the agent has seen the event.
  virtual void event(Host&, agent::AgentId, const agent::Event&) {}
  /// Before the node has seen the effect.
  virtual void effect(Host&, agent::AgentId, const agent::Effect&) {}
  /// An agent has broken one of its own promises (agent/promises.hpp); the text says which.
  virtual void promise_broken(Host&, agent::AgentId, const std::string&) {}
  /// The process ends because one of its agents crashed it or broke the contract.
  virtual void ends(Host&) {}
  /// The process ends because it was killed inside the turn that has just ended.
  virtual void killed_inside_turn(Host&, const Unfinished&) {}
  /// The node has asked for a sync of what was appended so far.
  virtual void sync_begins(Host&) {}
  /// The node learns that so many values more are durable, the first of those that were not.
  virtual void synced(Host&, std::size_t /*values*/) {}
  /// The process ends, or cannot start, because its disk fails or has damaged its store.
  virtual void disk_failed(Host&, const std::string& /*why*/) {}
  /// Records leave, or a reply does.
  virtual void leaves(Host&) {}
  virtual void reply(Host&, const base::Rope&) {}
  /// The kinds of stream events for happened(). Asked once, when the host is made.
  virtual observe::Kinds kinds() const { return {}; }
  virtual void happened(Host&, const observe::Event&) {}
  /// A message from the network, before it reaches the node.
  virtual void packet(Host&, const Packet&) {}
};

}  // namespace ovid::sim
