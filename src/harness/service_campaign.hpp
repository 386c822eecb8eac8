#pragma once

// Runs a service file in the simulator, and rehearses changes to it.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "sim/campaign.hpp"

namespace ovid::app {

/// Why the files cannot be simulated together; empty if they can.
std::string rehearsal_obstacle(const std::vector<config::Configuration>& files);

/// Sets the nodes and the cast of the campaign, and returns lines that say what is checked. The
/// grid is founded with the first file. A second one is applied at a random moment. With more, each
/// seed applies a random sequence of all, and aborts some of the changes.
std::string simulate_service(std::vector<config::Configuration> files, const AgentKinds& kinds,
                             sim::CampaignOptions& campaign);

}  // namespace ovid::app
