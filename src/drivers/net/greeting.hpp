#pragma once
// What is heard at a port by a program that connects and says nothing. A node takes such a
// connection for a peer's probe and is not disturbed by it.

#include <chrono>
#include <cstdint>
#include <vector>

#include "drivers/net/connection.hpp"

namespace ovid::net {

enum class Heard : std::uint8_t {
  ZeroMq,     ///< the first bytes of ZMTP (rfc.zeromq.org/spec/23)
  Otherwise,  ///< other bytes, or the end of the connection
  Silence,    ///< connected, and nothing more
  Refused,    ///< no process listens there
  NoRoute,    ///< the host or its network is unreachable
  Nothing,    ///< not even connected
};

/// Listens at all addresses for up to `patience`, at many of them at a time.
std::vector<Heard> listen_for_greetings(const std::vector<Address>& where,
                                        std::chrono::milliseconds patience);

}  // namespace ovid::net
