#pragma once
// What the measurements of bare libzmq need beyond net/zmq.hpp.

#include <string>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "drivers/net/zmq.hpp"

namespace ovid::bench {

inline std::string endpoint_at(int port) {
  return fmt::format("tcp://127.0.0.1:{}", port);
}

inline zmq::socket_t dealer_to(zmq::context_t& context, int port) {
  zmq::socket_t dealer(context, zmq::socket_type::dealer);
  dealer.connect(endpoint_at(port));
  return dealer;
}

/// Waits for a message frame; retries when interrupted.
inline void receive(zmq::socket_t& socket, zmq::message_t& message) {
  while (zmq_msg_recv(message.handle(), socket.handle(), 0) < 0)
    base::check(zmq_errno() == EINTR, "zmq_msg_recv");
}

}  // namespace ovid::bench
