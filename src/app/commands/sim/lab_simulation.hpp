#pragma once
// `ovid sim --lab`: the agents of a later lab, each with a master that asks for everything that the
// lab's masters can ask for, crashes included.

#include <cstdint>

#include "verify/sim/campaign.hpp"

namespace ovid::app {

enum class Lab : std::uint8_t { None, ThreePhase, Paxos };

/// Prepares runs of this lab. It chooses agents, their masters and what is promised; everything
/// else stays as it is.
void choose_lab(Lab lab, sim::CampaignOptions& campaign);

}  // namespace ovid::app
