#pragma once
// How the file descriptors of the process, whose number is limited (getrlimit(2), RLIMIT_NOFILE),
// are divided: first those that peers need, the rest for clients.

#include <string>

namespace ovid::net {

/// The limit on connections that all listeners of a node share. The kernel gives each connection
/// the lowest free descriptor, so nothing has to be counted: the highest numbers are reserved for
/// the node's files and peers, and a listener closes a client's connection that gets one of them.
class ClientLimit {
 public:
  explicit ClientLimit(int peers = 0) : peers_(peers) {}

  /// Whether a client may keep the connection with this descriptor.
  bool admits(int descriptor) const;
  /// Whether the next connection would be admitted.
  bool has_room() const;
  /// How many of the reserved descriptors the mesh port may lend to unidentified connections.
  int mesh_overflow_max() const;

 private:
  int first_reserved(int limit) const;

  int peers_;
};

/// Whether the descriptor is a socket whose local port or path is that of the ZeroMQ endpoint.
bool is_accepted_at(int descriptor, const std::string& endpoint);
/// Makes libzmq close a connection that it has accepted at this endpoint. Does nothing if the
/// descriptor has since been reused for something else.
void disconnect_accepted(int descriptor, const std::string& endpoint);

/// How many descriptors with numbers below `limit` are in use now.
int open_descriptors(int limit);

/// How many clients may be connected at a time, so that a descriptor is always left for each
/// connection of the mesh; at least 1. Call it when both ports are bound and no peer is connected.
int connections_for_clients(int peers);

/// Whether no descriptor is left for another connection, in this process or on this machine.
bool out_of_descriptors();

}  // namespace ovid::net
