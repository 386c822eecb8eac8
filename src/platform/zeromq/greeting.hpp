#pragma once
// What is heard at a port by a program that connects and says nothing. A node takes such a
// connection for a peer's probe and is not disturbed by it.

#include <chrono>
#include <cstdint>
#include <vector>

#include "platform/zeromq/connection.hpp"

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

// Compares security mechanisms on a plain connection. libzmq cannot: the side that notices a
// mismatch first may close the connection before it has sent its own mechanism.

enum class MechanismCheck : std::uint8_t { Pending, Same, Different, NoZmtp };
/// Sends just enough of a ZMTP greeting for the server to send all of its own.
void begin_mechanism_check(int socket);
/// Does not block. After a mismatch it completes the greeting, so that the server logs the cause.
MechanismCheck check_mechanism(int socket, bool curve);

}  // namespace ovid::net
