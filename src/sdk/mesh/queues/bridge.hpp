#pragma once

// The only agent of a library's node. It moves messages between the links and the queues, on a real
// loop as in the simulator.

#include <functional>
#include <vector>

#include "core/node/seat.hpp"
#include "sdk/mesh/queues/queues.hpp"

namespace ovid::mesh {

/// This function calls its argument with exclusive access to the queues. The agent uses it once for
/// each turn, and once for each start or end of a session.
using WithQueues = std::function<void(const std::function<void(Queues&)>&)>;

std::vector<node::Hosted> make_bridge(WithQueues with_queues);

}  // namespace ovid::mesh
