#include "platform/zeromq/connection.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

namespace ovid::net {
namespace {

/// An address of either family, as bind(2) and connect(2) take it.
class SocketAddress {
 public:
  SocketAddress() = default;
  explicit SocketAddress(const Address& address) {
    address.is_ipv6() ? set_ipv6(address) : set_ipv4(address);
  }

  int family() const { return bytes_.ss_family; }
  const sockaddr* data() const { return reinterpret_cast<const sockaddr*>(&bytes_); }
  socklen_t size() const { return size_; }

  /// With getsockname(2) or getpeername(2); false if the socket has no such address.
  bool read(int (*ask)(int, sockaddr*, socklen_t*), int socket) {
    size_ = sizeof bytes_;
    return ask(socket, reinterpret_cast<sockaddr*>(&bytes_), &size_) == 0;
  }
  bool operator==(const SocketAddress& other) const {
    return size_ == other.size_ && std::memcmp(&bytes_, &other.bytes_, size_) == 0;
  }

 private:
  void set_ipv4(const Address& address) {
    sockaddr_in ipv4{};
    ipv4.sin_family = AF_INET;
    ipv4.sin_port = htons(static_cast<std::uint16_t>(address.port));
    inet_pton(AF_INET, address.host.c_str(), &ipv4.sin_addr);
    set(ipv4);
  }
  void set_ipv6(const Address& address) {
    sockaddr_in6 ipv6{};
    ipv6.sin6_family = AF_INET6;
    ipv6.sin6_port = htons(static_cast<std::uint16_t>(address.port));
    // Addresses of one link only name an interface of this machine: "fe80::1%eth0" (RFC 4007).
    const std::size_t percent = address.host.find('%');
    inet_pton(AF_INET6, address.host.substr(0, percent).c_str(), &ipv6.sin6_addr);
    if (percent != std::string::npos)
      ipv6.sin6_scope_id = if_nametoindex(address.host.c_str() + percent + 1);
    set(ipv6);
  }
  template <typename Known>
  void set(const Known& known) {
    std::memcpy(&bytes_, &known, sizeof known);
    size_ = sizeof known;
  }

  sockaddr_storage bytes_{};
  socklen_t size_ = 0;
};

/// A descriptor with a number of at least `number_min` that is bound to the address; -1 with errno.
/// Connections that were closed do not matter.
disk::Descriptor bind_at(const Address& address, int number_min) {
  const SocketAddress here(address);
  disk::Descriptor tcp(socket(here.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!tcp) return {};
  if (disk::Descriptor moved{fcntl(tcp.number(), F_DUPFD_CLOEXEC, number_min)})
    tcp = std::move(moved);
  const int on = 1;
  const int off = 0;
  if (address.host == "::") setsockopt(tcp.number(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (setsockopt(tcp.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      bind(tcp.number(), here.data(), here.size()) == 0)
    return tcp;
  return {};
}

int error_of(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

}  // namespace

int connection_error(int socket) {
  if (!is_own_connection(socket)) return error_of(socket);
  abort_connection(socket);
  return ECONNREFUSED;
}

std::string text_of(const Address& address) {
  const std::string host = address.is_ipv6() ? "[" + address.host + "]" : address.host;
  return fmt::format("{}:{}", host, address.port);
}

bool is_own_connection(int socket) {
  SocketAddress here;
  SocketAddress there;
  return here.read(getsockname, socket) && there.read(getpeername, socket) && here == there &&
         (here.family() == AF_INET || here.family() == AF_INET6);
}

void abort_connection(int socket) {
  sockaddr nobody{};
  nobody.sa_family = AF_UNSPEC;
  static_cast<void>(::connect(socket, &nobody, sizeof nobody));
}

int listen_at(const Address& address, int backlog, int number_min) {
  disk::Descriptor tcp = bind_at(address, number_min);
  return tcp && listen(tcp.number(), backlog) == 0 ? tcp.release() : -1;
}

/// connect(2) on a datagram socket only looks up the route, and needs SO_BROADCAST for this kind.
bool is_subnet_broadcast(const Address& address) {
  const SocketAddress to(address);
  const disk::Descriptor udp(socket(to.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const auto connects = [&](int broadcast) {
    setsockopt(udp.number(), SOL_SOCKET, SO_BROADCAST, &broadcast, sizeof broadcast);
    return ::connect(udp.number(), to.data(), to.size()) == 0;
  };
  return !connects(0) && errno == EACCES && connects(1);
}

bool can_listen_on(const std::string& host) {
  return static_cast<bool>(disk::Descriptor(listen_at({host, 0}, 1, 0)));
}

bool is_port_taken(const Address& address) {
  return !bind_at(address, 0) && errno == EADDRINUSE;
}

bool is_connected(int socket) {
  return SocketAddress().read(getpeername, socket);
}

int begin_connection(const Address& to) {
  const SocketAddress address(to);
  disk::Descriptor tcp(socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!tcp) return -1;
  int error = ::connect(tcp.number(), address.data(), address.size()) == 0 ? 0 : errno;
  if (error == 0 || error == EINPROGRESS) error = connection_error(tcp.number());
  errno = error;
  return error == 0 ? tcp.release() : -1;
}

bool send_all(int socket, std::string_view text) {
  while (!text.empty()) {
    pollfd item{socket, POLLOUT, 0};
    poll(&item, 1, -1);
    const ssize_t count = send(socket, text.data(), text.size(), MSG_NOSIGNAL);
    if (count > 0) text.remove_prefix(static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR && errno != EAGAIN) return false;
  }
  return true;
}

Probe::Outcome Probe::begin(const Address& to) {
  end();
  descriptor_ = disk::Descriptor(begin_connection(to));
  if (!descriptor_) return errno == ECONNREFUSED ? Outcome::Refused : Outcome::Other;
  if (!is_connected(descriptor())) return Outcome::Pending;
  end();
  return Outcome::Other;
}

Probe::Outcome Probe::read() {
  const int error = connection_error(descriptor());
  end();
  return error == ECONNREFUSED ? Outcome::Refused : Outcome::Other;
}

}  // namespace ovid::net
