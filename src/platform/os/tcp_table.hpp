#pragma once
// The kernel's table of TCP sockets, as text: /proc/net/tcp and /proc/net/tcp6 (proc(5)).

#include <cstdint>
#include <istream>
#include <vector>

#include "platform/zeromq/connection.hpp"

namespace ovid::app {

struct TcpSocket {
  enum class State : std::uint8_t { Connected, Listens, Other };
  net::Address here;
  net::Address there;
  State state = State::Other;
  std::uint32_t user = 0;
  std::uint64_t inode = 0;  ///< its number in /proc/<process>/fd
  bool operator==(const TcpSocket&) const = default;
};

/// IPv4 addresses are written as such also if the socket is one of IPv6. Lines that cannot be read
/// are left out.
std::vector<TcpSocket> read_tcp_table(std::istream& lines);

/// Those of this machine.
std::vector<TcpSocket> tcp_sockets();

/// The socket that gets connections to the address; nullptr if there is none.
const TcpSocket* listener_at(const std::vector<TcpSocket>& table, const net::Address& address);

}  // namespace ovid::app
