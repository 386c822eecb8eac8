#pragma once

// Checks the messages between agents, from the agents' steps alone. Unless `Reach` has put it in
// doubt, a message arrives, and does so before later ones for the same key. "Later" spans the
// shards of the sender if both messages were caused by requests for one slot, so it holds across
// moves. GroupChecker checks that none arrives twice.
//
// Messages are identified by their contents, so those with equal contents are not checked.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_message_checker(ServiceRun& run);

}  // namespace ovid::service_sim
