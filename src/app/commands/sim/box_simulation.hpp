#pragma once
// Lets the simulator run the agents of a configuration. Its people are simulated too: they type the
// lines of the attribute `script`, or else what their agents understand. What clients of a
// key-value store asked and were told must be linearizable.

#include <cstdint>
#include <memory>

#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"
#include "sim/campaign.hpp"

namespace ovid::app {

/// The agents of a seed's run. They have the configuration in common, which lives as long as they.
sim::Cast cast_of(std::shared_ptr<const config::Configuration> grid,
                  std::shared_ptr<const AgentKinds> kinds, std::uint64_t seed);

}  // namespace ovid::app
