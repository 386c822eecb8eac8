#pragma once

// A ROUTER socket addresses replies by routing id. The ids that libzmq generates are unique, but a
// client may choose its own, and then its next connection takes the id over without notice. This
// class withholds a reply if its connection is closed or replaced, or may be about to be. libzmq
// cannot tell that an idle connection has replaced one that is still open.

#include <map>
#include <set>
#include <string>

#include <sys/types.h>

#include "ovid/base/time.hpp"
#include "platform/zeromq/monitor.hpp"
#include "runtime/gateways/protocol/zmq_sessions.hpp"

namespace ovid::gateways {

class RoutingIds {
 public:
  static constexpr int kEvents = ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED;

  /// ZMTP reserves the ids that begin with a zero byte for the socket.
  static bool is_chosen(const std::string& id) { return id.size() != 5 || id.front() != '\0'; }

  void observe(const net::MonitorEvent& event, base::Time now);
  /// Returns whether the id has passed to a new connection.
  bool received(const std::string& id, zmq::message_t& frame);
  /// The socket has no message left.
  void emptied() { closed_.clear(); }
  /// Whether a reply to a chosen id may be sent now. Observe all pending events first.
  ZmqSessions::Sent route(const std::string& id, base::Time now);
  void forget_all_but(const ZmqSessions& sessions);

 private:
  struct Connection {
    zmq::message_t frame;  // keeps the connection's properties alive, so their address is unique
    int descriptor = -1;
    ino_t socket = 0;  // the descriptor's, since its number is reused
    base::Time held_until = base::kNever;
  };

  std::map<std::string, Connection> connections_;  // by chosen id, while it has a session
  // By descriptor: new connections whose id is unknown, and until when they hold replies back.
  std::map<int, base::Time> silent_;
  std::set<int> closed_;  // descriptors whose earlier connection may have unread messages
};

}  // namespace ovid::gateways
