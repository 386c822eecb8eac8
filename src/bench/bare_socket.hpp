#pragma once
// What the measurements of bare libzmq need beyond net/zmq.hpp.

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "platform/zeromq/zmq.hpp"

namespace ovid::bench {

inline zmq::socket_t dealer_to(zmq::context_t& context, int port) {
  zmq::socket_t dealer(context, zmq::socket_type::dealer);
  dealer.connect(fmt::format("tcp://127.0.0.1:{}", port));
  return dealer;
}

/// Waits for a message frame; retries when interrupted.
inline void receive(zmq::socket_t& socket, zmq::message_t& message) {
  while (zmq_msg_recv(message.handle(), socket.handle(), 0) < 0)
    base::check(zmq_errno() == EINTR, "zmq_msg_recv");
}

}  // namespace ovid::bench
