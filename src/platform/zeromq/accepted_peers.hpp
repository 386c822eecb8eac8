#pragma once
// Which peers are at the other ends of the connections that a port has accepted. Only messages can
// tell, by the descriptor that libzmq writes into them (ZMQ_SRCFD). But the kernel gives the number
// of a closed descriptor to the next connection, while messages of the old one still wait to be
// read. So a message names a connection only if the socket was empty once since the connection was
// accepted. Pure: no socket, no clock.

#include <cstdint>
#include <map>
#include <optional>

#include "ovid/base/ids.hpp"

namespace ovid::net {

/// A peer as far as it is known.
struct KnownPeer {
  base::NodeId id;
  base::Incarnation incarnation{};  ///< 0: not known
  base::Epoch epoch{};              ///< its part of the session's name; 0: not known
  bool operator==(const KnownPeer&) const = default;
};

/// Connections that exist already when this begins count as accepted then.
class AcceptedPeers {
 public:
  void accepted(int descriptor) { connections_[descriptor] = {emptied_, true, {}}; }
  void closed(int descriptor) { connections_[descriptor] = {emptied_, false, {}}; }
  /// The socket had no message left.
  void emptied() { ++emptied_; }

  /// Whether a message that has just been read can name this connection. Precondition: everything
  /// that has happened to descriptors until then is known here.
  bool is_open_question(int descriptor) const {
    const auto found = connections_.find(descriptor);
    if (found == connections_.end()) return emptied_ > 0;
    const Connection& connection = found->second;
    return connection.open && !connection.peer && emptied_ > connection.since;
  }
  void name(int descriptor, const KnownPeer& peer) { connections_[descriptor].peer = peer; }
  std::optional<KnownPeer> find(int descriptor) const {
    const auto found = connections_.find(descriptor);
    return found != connections_.end() ? found->second.peer : std::nullopt;
  }

 private:
  struct Connection {
    std::uint64_t since = 0;  // how often the socket had been empty
    bool open = true;
    std::optional<KnownPeer> peer{};
  };
  std::map<int, Connection> connections_;  // by descriptor, so no more than there can be
  std::uint64_t emptied_ = 0;
};

}  // namespace ovid::net
