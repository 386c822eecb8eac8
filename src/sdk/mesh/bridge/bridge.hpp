#pragma once

// The only agent of a library's node. It moves messages between the links and the queues, and
// drives the membership of an open mesh, on a real loop as in the simulator.

#include <functional>
#include <optional>
#include <vector>

#include "core/link/config.hpp"
#include "core/node/seat.hpp"
#include "ovid/mesh.hpp"
#include "sdk/mesh/membership/membership.hpp"
#include "sdk/mesh/queues/queues.hpp"

namespace ovid::mesh {

/// This function calls its argument with exclusive access to the queues. The agent uses it about
/// once for each turn, and once for each start or end of a session.
using WithQueues = std::function<void(const std::function<void(Queues&)>&)>;

/// The driver of an open mesh gives the membership the requests and replies that arrive.
struct OpenMesh {
  Membership& membership;
  /// Sends the requests of a turn, logs its warnings, and dials its members from the next turn on.
  std::function<void(const Membership::Turn&)> carry_out;
};

/// Returns the settings of the links for valid options. `address` is the node's own.
link::Config links_of(const Options& options, int nodes_here, const std::string& address);

std::vector<node::Hosted> make_bridge(const Options& options, WithQueues with_queues,
                                      std::optional<OpenMesh> open = std::nullopt);

}  // namespace ovid::mesh
