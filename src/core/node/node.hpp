#pragma once
// One state machine made of links and the agents they serve; the same code for all drivers. A
// driver reports what happened and when, as inputs (input.hpp); what the node does goes to
// transport, outside and store. The code of a turn is here.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/link/link_manager.hpp"
#include "core/link/receiver.hpp"
#include "core/node/input.hpp"
#include "core/node/routes.hpp"
#include "core/node/seat.hpp"
#include "core/node/services.hpp"
#include "core/node/turn_effects.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::node {

class Sources;

/// Owns the agents. Used on the loop's thread.
class Node final : private link::Listener, private link::Receiver {
 public:
  /// Throws base::CannotStart if an agent needs a store and there is none, or cannot say so.
  Node(const link::Config& config, std::vector<Hosted> agents, const Services& services);

  /// Once, before the first turn: starts the agents, with their values from the store, and the
  /// links.
  void start(base::Time now) { take(Starts{now}); }
  /// A turn: what the sources have, and what is due.
  void turn(base::Time now, Sources& sources);
  /// One input. Called by turn(), the sources, and a replay.
  void take(const Input& input);

  /// False while too many bytes are unacknowledged, wait for agents of this node, or are held until
  /// something is durable, and after an agent has crashed or ended the node. The driver then does
  /// not read the clients' sockets.
  bool accepts_lines() const {
    return effects_.obeys() && !links_.congested() && !routes_.is_behind() &&
           !effects_.holds_much();
  }
  /// When the next turn is due at the latest.
  base::Time deadline() const;
  base::Incarnation incarnation() const { return links_.incarnation(); }
  link::PeerState peer(base::NodeId id) const { return links_.state(id); }
  /// Why a peer is not up.
  std::string failure(base::NodeId id) const { return links_.failure(id); }
  /// How many records peers that are up have not acknowledged.
  std::uint64_t owed() const { return links_.owed(); }
  /// How many messages of other nodes were dropped, for all reasons.
  std::uint64_t dropped() const { return links_.dropped() + routes_.dropped(); }
  /// How many messages of its agents were dropped because their receiver was not up.
  std::uint64_t unreachable() const { return routes_.unreachable(); }
  /// Tells the stream the accounts of all links, as observe::LinkFigures.
  void tell_figures() const { links_.tell_figures(); }
  /// A message of this peer will arrive soon. Only loads memory into the processor's caches.
  void expect(base::NodeId peer) const { links_.expect(peer); }

 private:
  void begin(base::Time now);
  void begin_turn(base::Time now);
  void end_turn();
  void hear_line(const Said& said);
  void deliver_local();
  std::string ledger_line() const;
  void step_all(const agent::Event& event);

  // link::Receiver
  void report(base::NodeId peer, link::Report what) override { take(Reported{peer, what}); }
  void frames(const link::Frames& frames) override { take(Arrived{frames}); }

  // link::Listener
  void peer_up(base::NodeId peer) override;
  void peer_down(base::NodeId peer, const link::Evidence& evidence) override;
  void message(base::NodeId from, std::string_view contents) override;

  const link::Config config_;
  const Services services_;
  link::LinkManager links_;
  Routes routes_;
  TurnEffects effects_;
  std::vector<Seat> seats_;  // by AgentId
};

}  // namespace ovid::node
