#pragma once
// Everything that happens to a node, as values: with the same random numbers, the same answers of
// transport and store and the same inputs, a node does the same.

#include <cstdint>
#include <string_view>
#include <variant>

#include "core/link/receiver.hpp"
#include "core/link/transport.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::node {

/// Once, before the first turn.
struct Starts {
  base::Time now;
};

// A turn: TurnBegins, any number of the others, TurnEnds. If the store has news then, they follow,
// with one more TurnEnds. Views are valid during the call only.

struct TurnBegins {
  base::Time now;  ///< never earlier than in the last turn
};
struct Reported {
  base::NodeId peer;
  link::Report what;
};
struct Arrived {
  link::Frames frames;
};
/// A client's line, for an agent of this node.
struct Said {
  base::ClientId client;
  std::string_view text;
  agent::AgentId to{};
};
/// A client of an agent of this node has connected.
struct Came {
  base::ClientId client;
  agent::AgentId to{};
};
/// A client of an agent of this node has disconnected.
struct Left {
  base::ClientId client;
  agent::AgentId from{};
};
/// This sync of the store, and with it all earlier ones, has made its values durable (store.hpp).
struct Stored {
  std::uint64_t number;
};
/// The store cannot make anything durable any more. The node ends.
struct StoreFailed {
  std::string_view why;  ///< one line for people, with the name of the file
};
/// A peer has joined or left the grid (link::Config::dynamic).
struct PeerChanged {
  base::NodeId peer;
  bool is_member;
};
struct TurnEnds {};

using Input = std::variant<Starts, TurnBegins, Reported, Arrived, Said, Came, Left, Stored,
                           StoreFailed, TurnEnds, PeerChanged>;

}  // namespace ovid::node
