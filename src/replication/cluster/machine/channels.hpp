#pragma once

// The replicated proxies between a group and the agents that it is wired to. As on a link, messages
// arrive once and in order within a session, and the end of a session shows as Reach 0 on both
// sides.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "replication/cluster/machine/entry.hpp"
#include "replication/cluster/machine/wiring.hpp"

namespace ovid::cluster {

/// The sessions with an agent end when the unacknowledged messages for it cost more than this.
inline constexpr std::size_t kOutletBytesMax = std::size_t{32} << 20;

inline std::size_t outlet_bytes_of(std::string_view message) {
  return message.size() + agent::kLocalMessageBytes;
}

/// Names the limit for which messages to an agent were discarded.
struct Discard {
  enum class Limit : std::uint8_t { Unacknowledged, Held, Size, OneShard };
  Limit limit = Limit::Unacknowledged;
  std::string receiver{};

  /// States the limit and the remedy.
  std::string explanation() const;
  auto operator<=>(const Discard&) const = default;
};
/// These numbers of messages are only reported. They are no part of the replicated state.
using Discards = std::map<Discard, std::uint64_t>;

struct PeerSession {
  Side own{};
  Side peer{};
  bool up = false;
  bool expected = true;  ///< it has neither begun nor expired yet, as with a new shard
  std::uint64_t received = 0;
  /// One message was for a slot that had left, so all that earlier layouts have routed are refused.
  Version redirected = 0;

  static auto fields(auto& self) {
    return std::tie(self.own, self.peer, self.up, self.expected, self.received);
  }
  static auto added(auto& self) { return std::tie(self.redirected); }
};

struct Queued {
  std::uint64_t number = 0;
  std::uint16_t port = 0;
  agent::SlotRange slots{};
  std::string text{};

  static auto fields(auto& self) { return std::tie(self.number, self.port, self.slots, self.text); }
};

/// The unacknowledged messages for one agent. Those in flight are all for one of its shards, so a
/// redirect cannot reorder them.
struct Outlet {
  std::deque<Queued> queue{};  ///< in ascending order of their numbers
  std::uint64_t bytes = 0;     ///< the cost of the queue
  std::uint64_t window = 0;    ///< so many at the front may have been sent
  GroupId group = 0;           ///< to this shard
  Version routed = 0;          ///< by this layout; with an empty window, the one to wait for
  bool reached = false;

  static auto fields(auto& self) {
    return std::tie(self.queue, self.bytes, self.window, self.group, self.routed, self.reached);
  }
};

class Channels {
 public:
  /// `life` is that of this group's Side. `before` is null at first.
  void rewire(const Wiring* before, const Wiring& wiring, std::uint64_t life);
  /// Ends all sessions, for an agent that starts again.
  void reset(const Wiring& wiring);
  void expire(const Wiring& wiring, GroupId peer);

  /// Returns the number of the message, or 0 if it is dropped. If it overflows its outlet, all
  /// messages there are added to `discards`.
  std::uint64_t send(const Wiring& wiring, const RouteTarget& target, std::string text, Level level,
                     Discards& discards);
  bool reaches(const std::string& agent) const;
  /// The next change of reachability, which the agent must then be given.
  std::optional<agent::Reach> next_reach(const Wiring& wiring);
  const std::map<std::uint16_t, int>& reach() const { return reach_; }
  /// Assigns waiting messages to shards. Those that span several are added to `discards`.
  void route(const Wiring& wiring, Discards& discards);
  bool drained() const;
  /// Whether no session is `expected`.
  bool connected() const;

  // For Layout::handover.
  /// Messages from now on wait for release(). No effect if some wait already.
  void hold() { last_free_ = last_free_.value_or(last_number_); }
  void release() { last_free_.reset(); }
  /// Makes flushed() wait for all messages so far.
  void mark() { last_marked_ = last_number_; }
  /// Whether the marked messages are acknowledged or given up, unless their receiver is fenced, and
  /// none is in flight to a fenced group.
  bool flushed(const Wiring& wiring) const;

  // The stages of receiving a packet from a peer. The agent is told of changes between them.
  /// True if the sender has a new Side, which ends the session.
  bool meet(const Wiring& wiring, const Packet& packet);
  /// True if the session begins.
  bool acknowledge(const Wiring& wiring, const Packet& packet);
  /// Whether this message of the packet is to be delivered.
  bool accept(const Wiring& wiring, const Packet& packet, const Numbered& message);
  /// Messages from this peer are refused if an earlier layout has routed them.
  Version oldest_accepted(const Wiring& wiring, GroupId peer) const;

  // For the leader.
  const PeerSession& session(GroupId peer) const { return sessions_.at(peer); }
  /// False for a mere heartbeat, which need not be logged.
  bool is_news(const Wiring& wiring, const Packet& packet) const;
  /// With the messages after `sent` that flow control allows. It borrows them.
  Packet packet_for(const Wiring& wiring, GroupId peer, std::uint64_t sent) const;

  static auto fields(auto& self) {
    return std::tie(self.sessions_, self.outlets_, self.reach_, self.last_number_);
  }
  static auto added(auto& self) { return std::tie(self.last_free_, self.last_marked_); }

 private:
  void end_session(const Wiring& wiring, GroupId peer);
  bool is_current(const Packet& packet) const;
  std::optional<agent::Reach> changed_route(const Wiring& wiring);

  std::map<GroupId, PeerSession> sessions_;  // one for each of Wiring::peers
  std::map<std::string, Outlet> outlets_;    // one for each of their agents
  std::map<std::uint16_t, int> reach_;       // what the agent was told, by route
  std::uint64_t last_number_ = 0;            // of messages and of Side::count
  std::optional<std::uint64_t> last_free_;   // later messages are held
  std::uint64_t last_marked_ = 0;
};

}  // namespace ovid::cluster
