#pragma once

// Where a node and its peers listen, and how they authenticate each other.

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "platform/zeromq/membership.hpp"

namespace ovid::net {

/// From a node's mesh port to the default port of its feed.
inline constexpr int kFeedAbove = 1000;

struct ResolvedAddress {
  Address address;        ///< numeric
  std::string warning{};  ///< set if the name was of no use, so that this is a wildcard
};

struct MeshConfig {
  base::NodeId self;
  int nodes = 1;
  std::string host = "127.0.0.1";  ///< of this node and its peers; may be a name
  int base_port = 3000;            ///< node i listens on base_port + i
  /// Addresses of nodes that are not at host:base_port + i, for example behind a relay.
  std::map<base::NodeId, Address> elsewhere;
  /// Whether some peer's port may be ephemeral, so that a connection to an absent peer can be
  /// connected to itself. The check costs a wake-up per connection.
  bool may_meet_itself = true;
  /// A connection to this node's port is closed if its ZMTP greeting and handshake
  /// (rfc.zeromq.org/spec/23) are not done by then. They take two round trips after the connection
  /// was accepted. One value for all peers, because it cannot be changed without binding the port
  /// again; for a round trip of 2 s and a reserve.
  std::chrono::milliseconds handshake_max{5000};
  std::optional<Address>
      bind{};  ///< where the node listens, if not at its address; port 0: the same
  /// The result of resolve_listen_address(). Without it, the listener calls that itself.
  std::optional<ResolvedAddress> resolved{};
  std::optional<KeyPair> key{};  ///< with one, every connection is authenticated and encrypted
  /// There are no peers until Loop::set_membership names them; `nodes` bounds their ids.
  bool dynamic = false;
  Membership membership{};  ///< otherwise: the names and keys of the nodes, if they have any
  /// A dynamic mesh that admits whoever greets it. With a key, all its members share that one.
  bool is_open = false;
  std::string bind_option = "--bind";  ///< The name of `bind` in messages.
};

/// Where a node is, for the one with this configuration.
inline Address address_of(const MeshConfig& config, base::NodeId id) {
  const auto elsewhere = config.elsewhere.find(id);
  return elsewhere != config.elsewhere.end() ? elsewhere->second
                                             : Address{config.host, config.base_port + id.value};
}

/// Where this node is configured to listen. The host may be a name.
inline Address listen_address(const MeshConfig& config) {
  const Address advertised = address_of(config, config.self);
  Address address = config.bind.value_or(advertised);
  if (address.port == 0) address.port = advertised.port;
  return address;
}

}  // namespace ovid::net
