#pragma once
// All links of a node: peers that are up, send, broadcast. Pure: the driver reports what happened
// and when, the transport takes what is to be sent.
//
// One turn of the driver's loop: turn_begins, any number of reports, frames and sends, settle,
// flush. Only flush hands over what depends on the turn's events (records and acknowledgements):
// between settle and flush, what they depend on can be made durable. Records sent during a turn
// travel together; none waits for a later turn unless the connections of all its receivers are
// full. Those of later turns then join it.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/link/addressees.hpp"
#include "core/link/fan_out.hpp"
#include "core/link/link.hpp"
#include "core/link/listener.hpp"
#include "core/link/receiver.hpp"
#include "core/link/session_keeper.hpp"

namespace ovid::link {

/// Owned by the node, used on the loop's thread. Transport, random source, stream and listener are
/// borrowed and must outlive it.
class LinkManager final : private SessionKeeper {
 public:
  LinkManager(const Config& config, Transport& transport, base::RandomSource& random,
              observe::Stream& stream, Listener& listener);

  base::Incarnation incarnation() const { return shared_.incarnation; }
  /// Up or not.
  const base::NodeSet& peers() const { return peers_; }
  /// Why a peer is not up.
  std::string failure(base::NodeId peer) const { return link(peer).failure(); }
  PeerState state(base::NodeId peer) const;
  /// True while the unacknowledged bytes of some peer are at or over their limit: then the source
  /// of records should wait.
  bool congested() const { return shared_.congested > 0 || fan_out_.congests(); }
  /// How many messages peers that are up have not acknowledged.
  std::uint64_t owed() const;
  /// How many messages were dropped, for all reasons.
  std::uint64_t dropped() const { return shared_.drops.total(); }
  /// Tells the stream the accounts of all links, as observe::LinkFigures.
  void tell_figures() const;
  const Config& config() const { return config_; }
  /// When turn_begins is to be called at the latest.
  base::Time deadline() const { return shared_.timers.next(); }

  /// Connects to all peers. Once, before the first turn.
  void start(base::Time now);
  void turn_begins(base::Time now);
  /// Fires timers and ends sessions that are due to end, and notifies the listener.
  void settle(base::Time now);
  /// Hands over what is to be sent.
  void flush(base::Time now);

  /// Adds or removes a peer (Config::dynamic). A later peer with the same id inherits nothing.
  void set_peer(base::Time now, base::NodeId peer, bool is_member);
  /// What became of a connection. Peers are 0..n-1 without this node.
  void report(base::Time now, base::NodeId peer, Report what) { link(peer).report(now, what); }
  /// A message of this peer will arrive soon. Only loads memory into the processor's caches.
  void expect(base::NodeId peer) const { link(peer).expect(); }
  /// A message from any sender.
  void frames(base::Time now, const Frames& frames);

  /// Whether messages for the peer leave, as the listener knows.
  bool is_up(base::NodeId peer) const { return fan_out_.peers().contains(peer); }
  /// A message for one peer; no effect unless it is up.
  void send(base::NodeId to, std::string_view contents) { fan_out_.send(to, contents); }
  /// A message for every peer that is up.
  void broadcast(std::string_view contents) { fan_out_.broadcast(contents); }
  /// Records that are already encoded, for these peers (FanOut::send).
  void send(const base::NodeSet& to, wire::BodyWriter records) {
    fan_out_.send(to, std::move(records));
  }

  // The mesh library controls its links with these functions. They require Config::terms.

  /// Returns Assembly::parts() of the message that the listener has now.
  std::vector<std::string>& parts(base::NodeId from) { return links_[from.value].parts(); }
  /// Lets all messages of a peer that is up be acknowledged, except the last `held`.
  void confirm(base::NodeId peer, std::size_t held) { link(peer).confirm(held); }
  /// Makes settle() end the session, and begins none with that peer before `until`.
  void disconnect(base::NodeId peer, base::Time until);
  /// Begins no more sessions, and tells the peers that this node is closing.
  void close(base::Time now);
  /// Tells a peer that is up, and reads terms, that no more messages follow. The peer then
  /// ends the session.
  void say_farewell(base::NodeId peer);
  /// Replaces the timeouts and the terms, and announces them.
  void reconfigure(base::Time now, const Config& config);
  /// It sees each greeting whose terms fit, also a stranger's, and returns whether to read it.
  using GreetingFilter = std::function<bool(base::NodeId from, const wire::Terms& terms)>;
  void filter_greetings(GreetingFilter filter) { greeting_filter_ = std::move(filter); }

  // Messages that must not be sent before something else is durable. The node keeps them meanwhile.

  /// A message for one peer, or for every peer that is up (nullopt), is held from now on. Returns
  /// the moment that release() needs.
  Moment hold(std::optional<base::NodeId> to);
  /// Sends it to those whose session has not ended since.
  void release(std::optional<base::NodeId> to, Moment moment, std::string_view contents);
  /// While acknowledgements of records are withheld, peers stop at their own limits of
  /// unacknowledged bytes. Pings go on.
  void withhold_acknowledgements(bool withholds);
  /// While the node waits for acknowledgements, to flush or to end, peers are asked for them.
  void hurry(bool hurries = true);

 private:
  void peer_up(base::NodeId peer) override;
  std::uint64_t peer_ends(base::NodeId peer) override;
  void peer_down(base::NodeId peer, const Evidence& evidence) override;
  void message(base::NodeId from, std::string_view contents) override;

  Link& link(base::NodeId peer);
  const Link& link(base::NodeId peer) const;
  template <typename F>
  void each_up(std::optional<base::NodeId> peer, F&& f) const;
  void hand_over(base::Time now);
  void end_overfull(base::Time now);
  void ping(base::Time now);
  void name_unreached(base::Time now);
  bool greets_this_grid(const wire::Envelope& envelope, std::string_view body,
                        std::optional<wire::Terms>& terms);
  bool accepts_greeting(base::NodeId from, const std::optional<wire::Terms>& terms);
  void drop_envelope(wire::BadEnvelope why, std::string_view envelope);

  Config config_;
  Listener& listener_;
  Shared shared_;
  std::vector<Link> links_;     // by id; this node's own place is never used
  base::NodeSet peers_;         // the links that are in use
  FanOut fan_out_;              // to the peers that are up, as the listener knows
  Addressees addressees_;       // of messages that the node holds
  base::NodeSet receivers_;     // of the message that is released; kept for its memory
  std::size_t released_ = 0;    // bytes of messages released since no link was congested
  bool up_changed_ = true;      // whether the set of these peers changed in this turn
  base::Time up_since_{};       // when it changed last
  base::Time unreached_due_{};  // when peers that are not up are reported again at the latest
  base::Time ping_all_due_{};   // when every peer is pinged next
  std::vector<base::NodeId> flushing_;  // Shared::to_flush of the turn that ends
  base::NodeSet to_disconnect_;
  GreetingFilter greeting_filter_;
};

}  // namespace ovid::link
