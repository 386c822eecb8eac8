#pragma once
// Masters of Lab 2, a chat ordered by Paxos, for the simulator.

#include <cstdint>

#include "verify/sim/campaign.hpp"

namespace ovid::app {

/// The nodes of one run, each with a master that asks it for something all the time, and makes it
/// crash now and then if `crashes`. At the end, all masters together judge what they have seen.
sim::Cast chats(bool crashes, std::uint64_t seed);

}  // namespace ovid::app
