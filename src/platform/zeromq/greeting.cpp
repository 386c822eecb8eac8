#include "platform/zeromq/greeting.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <string>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace ovid::net {
namespace {

using Clock = std::chrono::steady_clock;

/// So many connections at a time need no higher limit of descriptors.
constexpr std::size_t kAtOnce = 200;

// The layout of a ZMTP 3 greeting.
constexpr std::size_t kMinorVersionOffset = 11;
constexpr std::size_t kMechanismOffset = 12;
constexpr std::size_t kMechanismBytes = 20;
constexpr std::size_t kGreetingBytes = 64;

std::string zmtp_greeting(bool curve) {
  std::string bytes = "\xff" + std::string(8, '\0') + "\x7f\x03\x01" + (curve ? "CURVE" : "NULL");
  bytes.resize(kGreetingBytes);
  return bytes;
}

Heard failure(int error) {
  if (error == ECONNREFUSED) return Heard::Refused;
  if (error == EHOSTUNREACH || error == ENETUNREACH || error == EACCES) return Heard::NoRoute;
  return error == ECONNRESET || error == EPIPE ? Heard::Otherwise : Heard::Nothing;
}

/// Of a connection at which something has arrived.
Heard read_greeting(int socket) {
  std::array<unsigned char, 10> first{};  // ZMTP's signature: FF, 8 bytes of any value, 7F
  const ssize_t size = recv(socket, first.data(), first.size(), 0);
  if (size < 0) return failure(errno);
  const bool whole = static_cast<std::size_t>(size) == first.size();
  return whole && first.front() == 0xff && first.back() == 0x7f ? Heard::ZeroMq : Heard::Otherwise;
}

/// Fills in `heard` for the addresses [first, last).
void listen_for_some(const std::vector<Address>& where, std::size_t first, std::size_t last,
                     std::chrono::milliseconds patience, std::vector<Heard>& heard) {
  std::vector<pollfd> open;
  for (std::size_t i = first; i < last; ++i) {
    open.push_back({begin_connection(where[i]), POLLIN, 0});  // poll ignores a descriptor of -1
    if (open.back().fd < 0) heard[i] = failure(errno);
  }
  const auto end = [&](std::size_t i, Heard what) {
    heard[first + i] = what;
    close(open[i].fd);
    open[i].fd = -1;
  };
  const auto is_open = [](const pollfd& each) { return each.fd >= 0; };
  const Clock::time_point until = Clock::now() + patience;
  while (std::any_of(open.begin(), open.end(), is_open)) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    if (left.count() <= 0) break;
    if (poll(open.data(), open.size(), static_cast<int>(left.count())) <= 0) continue;
    for (std::size_t i = 0; i < open.size(); ++i)
      if (is_open(open[i]) && open[i].revents != 0) end(i, read_greeting(open[i].fd));
  }
  for (std::size_t i = 0; i < open.size(); ++i)
    if (is_open(open[i])) end(i, is_connected(open[i].fd) ? Heard::Silence : Heard::Nothing);
}

}  // namespace

std::vector<Heard> listen_for_greetings(const std::vector<Address>& where,
                                        std::chrono::milliseconds patience) {
  std::vector<Heard> heard(where.size(), Heard::Nothing);
  for (std::size_t first = 0; first < where.size(); first += kAtOnce)
    listen_for_some(where, first, std::min(first + kAtOnce, where.size()), patience, heard);
  return heard;
}

void begin_mechanism_check(int socket) {
  ::send(socket, zmtp_greeting(false).data(), kMinorVersionOffset, MSG_NOSIGNAL);
}

MechanismCheck check_mechanism(int socket, bool curve) {
  const std::string own = zmtp_greeting(curve);
  std::string other(kGreetingBytes, '\0');
  const ssize_t size = recv(socket, other.data(), other.size(), MSG_PEEK);
  if (size < 0 && errno == EAGAIN) return MechanismCheck::Pending;
  if (other.front() != own.front()) return MechanismCheck::NoZmtp;
  if (static_cast<std::size_t>(size) < kGreetingBytes) return MechanismCheck::Pending;
  recv(socket, other.data(), other.size(), 0);  // closing with unread input would send a reset
  if (own.substr(kMechanismOffset, kMechanismBytes) ==
      other.substr(kMechanismOffset, kMechanismBytes))
    return MechanismCheck::Same;
  ::send(socket, &own[kMinorVersionOffset], kGreetingBytes - kMinorVersionOffset, MSG_NOSIGNAL);
  return MechanismCheck::Different;
}

}  // namespace ovid::net
