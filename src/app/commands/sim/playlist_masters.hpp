#pragma once
// Simulated masters of Lab 1, the playlist kept by three-phase commit.

#include <cstdint>

#include "verify/sim/campaign.hpp"

namespace ovid::app {

/// The processes of one run, each with a master that asks for everything that the lab's masters can
/// ask for, crashes only if `crashes`.
sim::Cast playlists(bool crashes, std::uint64_t seed);

}  // namespace ovid::app
