#pragma once
// What libzmq's monitors report of a node's sockets (zmq_socket_monitor(3)). See link_events.hpp
// for what each event has.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ovid/base/ids.hpp"
#include "ovid/base/severity.hpp"

namespace ovid::observe {

/// The node's sockets: one for all peers' connections to this node, one for its own connection to
/// each peer, one for clients, one for those who listen to its feed.
enum class SocketRole : std::uint8_t { Mesh, Peer, Clients, Feed };

constexpr std::string_view text_of(SocketRole role) {
  switch (role) {
    case SocketRole::Mesh:
      return "mesh";
    case SocketRole::Peer:
      return "peer";
    case SocketRole::Clients:
      return "clients";
    case SocketRole::Feed:
      return "feed";
  }
  return "?";
}

/// How the peer of a connection is known.
enum class PeerKnownBy : std::uint8_t {
  None,       ///< not at all: nothing valid has arrived on the connection yet
  OwnDialer,  ///< this node has made the connection
  Message,    ///< the first valid message on a connection that was accepted
};

constexpr std::string_view text_of(PeerKnownBy how) {
  switch (how) {
    case PeerKnownBy::None:
      return "none";
    case PeerKnownBy::OwnDialer:
      return "own_dialer";
    case PeerKnownBy::Message:
      return "message";
  }
  return "?";
}

/// One event of a monitor, or (`what` is "named") the moment when the peer of an accepted
/// connection became known.
struct SocketEvent {
  static constexpr std::string_view kName = "socket_event";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  SocketRole socket = SocketRole::Mesh;
  std::string what;      ///< as in the man page: connected, connect_delayed, accepted ...
  std::string endpoint;  ///< the remote one of a peer socket, otherwise the local one; or empty
  std::optional<std::int64_t> descriptor;
  std::optional<std::int64_t> interval_ms;  ///< no longer set; part of the recording format
  std::string error;                        ///< empty: none
  PeerKnownBy peer_known_by = PeerKnownBy::None;
  std::optional<base::NodeId> peer;
  base::Incarnation incarnation;  ///< the peer's; 0: not known
  base::Epoch epoch;              ///< of the peer in its session with this node; 0: not known
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("socket", socket), f("what", what), f("endpoint", endpoint);
    f("descriptor", descriptor), f("interval_ms", interval_ms), f("error", error);
    f("peer_known_by", peer_known_by), f("incarnation", incarnation), f("epoch", epoch);
  }
  bool operator==(const SocketEvent&) const = default;
};

}  // namespace ovid::observe
