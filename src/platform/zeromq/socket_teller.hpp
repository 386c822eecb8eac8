#pragma once
// Tells the stream what the monitors of a node's sockets report, with the peer where it is known.

#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "core/observe/socket_events.hpp"
#include "core/observe/stream.hpp"
#include "platform/zeromq/accepted_peers.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/monitor.hpp"

namespace ovid::net {

/// Tells what happens to one socket, which is no part of the mesh. Used on the loop's thread;
/// everything is borrowed.
class SocketWatch {
 public:
  /// Begins now if somebody wants to know, so that the socket's own port is told of if it is bound
  /// later.
  SocketWatch(zmq::context_t& context, zmq::socket_t& socket, observe::SocketRole role,
              observe::Stream& stream);
  bool listens() const { return stream_.wants<observe::SocketEvent>(); }
  /// Once a turn.
  void tell();
  /// From now on, tell() also disconnects the clients that the limit does not admit. Call tell()
  /// whenever descriptor() is readable.
  void enforce(ClientLimit limit) {
    limit_ = limit;
    tell();
  }
  /// -1 unless a limit is enforced.
  int descriptor() { return limit_ && monitor_ ? monitor_->descriptor() : -1; }

 private:
  zmq::context_t& context_;
  zmq::socket_t& socket_;
  const observe::SocketRole role_;
  observe::Stream& stream_;
  std::optional<Monitor> monitor_;  // while somebody wants to know
  std::optional<ClientLimit> limit_;
  int events_ = 0;  // that the monitor reports
};

/// Of the mesh. Used on the loop's thread; the stream is borrowed.
class SocketTeller {
 public:
  /// Who the peer is in the present session; nullopt if there is none, or no such peer.
  using FindPeer = std::function<std::optional<KnownPeer>(base::NodeId)>;

  explicit SocketTeller(observe::Stream& stream) : stream_(stream) {}
  void ask(FindPeer find) { find_ = std::move(find); }
  /// Whether anybody wants to know.
  bool listens() const { return stream_.wants<observe::SocketEvent>(); }
  /// Monitors report everything from now on. What happened before is not known.
  void begin() { accepted_ = {}; }

  /// Of the socket that this node connects to the peer.
  void of_dialer(base::NodeId peer, const MonitorEvent& event);
  /// Of the socket that all peers connect to.
  void of_port(const MonitorEvent& event);
  /// That socket has no message left.
  void port_emptied() { accepted_.emptied(); }
  /// Whether it is of use to call heard() for a message with this descriptor. Call of_port() for
  /// all events before.
  bool asks_about(int descriptor) const { return accepted_.is_open_question(descriptor); }
  /// A message has come over this connection, and the links have dealt with it. Only a message of
  /// the present session shows who is there: nobody else knows the session's name.
  void heard(int descriptor, std::string_view envelope);

 private:
  std::optional<KnownPeer> present(base::NodeId peer) const;

  observe::Stream& stream_;
  FindPeer find_;
  AcceptedPeers accepted_;
};

}  // namespace ovid::net
