#pragma once

// Runs a configuration in the simulator, with the workloads and invariants of its agent kinds.

#include <string>

#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"
#include "sim/campaign.hpp"

namespace ovid::app {

/// Makes the campaign run copies of this configuration, randomized if `campaign.draw` is set.
void simulate_configuration(const config::Configuration& grid, const AgentKinds& kinds,
                            sim::CampaignOptions& campaign);

/// Lines for the summary: what is checked, and for which agents nothing is.
std::string describe_checks(const config::Configuration& grid, const AgentKinds& kinds);

}  // namespace ovid::app
