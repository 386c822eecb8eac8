#pragma once
// What the kernel knows of TCP connections, those that belong to libzmq included.

#include <string>
#include <string_view>

#include "core/base/cannot_start.hpp"
#include "platform/disk/descriptor.hpp"

namespace ovid::net {

struct Address {
  std::string host;  ///< without brackets; the functions here need it numeric
  int port = 0;
  bool is_ipv6() const { return host.find(':') != std::string::npos; }
  auto operator<=>(const Address&) const = default;
};

/// "127.0.0.1:3000", "[::1]:3000"
std::string text_of(const Address& address);

/// A port belongs to another program.
struct PortTaken : base::CannotStart {
  PortTaken(const std::string& text, const Address& here) : CannotStart(text), address(here) {}
  Address address;
};

/// If no process listens on an ephemeral port, the kernel may give a connection to that port the
/// same port as its own: it is connected to itself (RFC 9293, section 3.5, simultaneous open), and
/// the node that should listen there cannot bind the port.
bool is_own_connection(int socket);
/// The port of the connection is free when this returns: no FIN, no TIME_WAIT (connect(2),
/// AF_UNSPEC).
void abort_connection(int socket);

/// A descriptor with a number of at least `number_min` that listens at the address, for
/// ZMQ_USE_FD; -1 with errno if that is not possible.
int listen_at(const Address& address, int backlog, int number_min);

/// True for the broadcast address of an attached subnet. Sends nothing.
bool is_subnet_broadcast(const Address& address);

/// Whether it is an address of this machine: only there can a socket listen.
bool can_listen_on(const std::string& host);

/// True if some process listens there. False also if the port cannot be bound for another reason,
/// which binding it will tell.
bool is_port_taken(const Address& address);

/// A descriptor, not blocking, whose connection to the address has begun; -1 with errno if it has
/// failed at once. A connection to itself counts as refused.
int begin_connection(const Address& to);
bool is_connected(int socket);
/// The error of a connection so far, 0 if there is none. A connection to itself counts as refused.
int connection_error(int socket);
/// Waits until everything is sent; false if nobody reads it any more.
bool send_all(int socket, std::string_view text);

/// A plain TCP connection that only shows whether a process listens at an address. Owns its
/// descriptor.
class Probe {
 public:
  enum class Outcome {
    Refused,  ///< no process listens there
    Pending,  ///< not known yet: read() when the descriptor is writable
    Other,
  };
  /// Ends an earlier attempt and begins one. On one machine the outcome is known at once.
  Outcome begin(const Address& to);
  /// The outcome of an attempt that was pending. It is over then.
  Outcome read();
  void end() { descriptor_ = {}; }
  bool pending() const { return descriptor() >= 0; }
  int descriptor() const { return descriptor_.number(); }

 private:
  disk::Descriptor descriptor_;
};

}  // namespace ovid::net
