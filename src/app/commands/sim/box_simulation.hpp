#pragma once

// Runs a configuration in the simulator, with the workloads and invariants of its agent kinds.

#include <string>

#include "app/commands/sim/sim_command.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"
#include "sim/campaign.hpp"

namespace ovid::app {

/// For a JSON configuration.
void simulate_configuration(const config::Configuration& grid, const AgentKinds& kinds,
                            sim::CampaignOptions& campaign);

/// Makes the campaign run `raw.file`, randomized if `campaign.draw` is set, and describes what is
/// checked. Returns the error if it cannot.
std::optional<std::string> simulate_file(const RawSim& raw, SimOptions& options);

}  // namespace ovid::app
