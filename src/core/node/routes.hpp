#pragma once
// How a message gets from agent to agent: in a record to a peer, with the addresses of both agents
// if nodes host several (address_prefix.hpp), or directly to an agent of the same node.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "core/link/link_manager.hpp"
#include "core/node/held_effects.hpp"
#include "core/observe/drops.hpp"
#include "core/observe/stream.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/agent/effects.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::node {

/// Owned by a node. Dropped and counted here are messages for an agent that nodes do not host, if
/// they are sent to a peer or come from one, and those for a node that is not up.
class Routes {
 public:
  /// For a node that hosts `agents` agents, 1..kAgentsMax. Links and stream are borrowed.
  Routes(base::NodeId self, std::size_t agents, link::LinkManager& links, observe::Stream& stream);

  /// Sends a message of an agent of this node. False if it is for this node and too many bytes wait
  /// there already.
  bool send(agent::AgentId from, const agent::Destination& to, std::string_view contents);

  /// The same for a message that must wait: it is held for those who would get it now.
  bool hold(agent::AgentId from, const agent::Destination& to, std::string_view contents,
            HeldEffects& held);
  /// It does not have to wait any longer. Those whose session has ended do not get it.
  void release(agent::AgentId from, HeldMessage message);
  /// Held messages for this node count towards agent::kLocalBytesMax in their own turn only. How
  /// much is held in many turns depends on the disk, for which no agent is to blame.
  void turn_ends() { held_bytes_ = 0; }

  /// A message for an agent of this node, which hosts it.
  struct Arrival {
    agent::Address from;
    agent::AgentId to;
    std::string_view contents;  ///< of the record
  };
  /// Reads a record of a peer, in a grid whose nodes host several agents; nullopt if it is dropped.
  std::optional<Arrival> arrived(base::NodeId from, std::string_view contents);

  // Messages between agents of this node wait for its next turn.

  struct Local {
    agent::Address from;
    agent::AgentId to;
    std::string contents;
    bool was_held = false;
  };
  bool has_local() const { return !local_.empty(); }
  /// True if so many bytes wait that lines of clients and messages of peers should not be read:
  /// they could cause more.
  bool is_behind() const { return local_bytes_ > agent::kLocalBytesMax / 2; }
  /// How many waiting messages are delivered in the turn that begins.
  std::size_t local_due() const;
  /// Takes the first one (precondition: there is one); nullopt if it is dropped.
  std::optional<Local> take_local();
  /// How many messages of other nodes were dropped.
  std::uint64_t dropped() const { return drops_.total() - unreachable(); }
  /// How many messages of agents of this node were dropped because their receiver was not up.
  std::uint64_t unreachable() const { return drops_.count_of(observe::DropReason::NotUp); }

 private:
  bool is_local(const agent::Destination& to) const;
  bool has_room(std::size_t bytes) const {
    return bytes + held_bytes_ + local_bytes_ - released_bytes_ <= agent::kLocalBytesMax;
  }
  void add_local(Local message);
  bool leads_to_an_agent(const agent::Destination& to);
  bool reaches(const agent::Destination& to);
  std::string_view addressed(agent::AgentId from, const agent::Destination& to,
                             std::string_view contents);
  bool hosts(agent::AgentId to, base::NodeId from);

  const base::NodeId self_;
  const std::size_t agents_;
  link::LinkManager& links_;
  observe::Drops drops_;
  std::deque<Local> local_;
  std::size_t local_bytes_ = 0;     // cost of local_
  std::size_t released_bytes_ = 0;  // of those in it that were held
  std::size_t held_bytes_ = 0;      // of messages for this node that were held in this turn
  std::string outgoing_;            // reused buffer for contents with addresses
};

}  // namespace ovid::node
