#pragma once

// Turns configuration files into a campaign of the simulator.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::service_sim {

/// Why one file cannot follow the other in a rehearsal; empty if they can, or if there is only one.
std::string rehearsal_obstacle(const std::vector<config::Configuration>& files);

/// Sets the nodes and the cast of the campaign, and returns lines that say what is checked. If
/// `campaign.draw` is set, each seed varies the files with AgentKind::randomize. `campaign.mode`
/// must be JsonMode or ServiceMode, according to the format of the files.
///
/// The grid is founded with the first file. A second one is applied at a random moment. With more,
/// each seed applies a random sequence of all, and aborts some of the changes.
std::string simulate(std::vector<config::Configuration> files, const app::AgentKinds& kinds,
                     sim::CampaignOptions& campaign);

}  // namespace ovid::service_sim

namespace ovid {
namespace harness = service_sim;  // box_simulation_test.cpp uses this name.
}
