#pragma once

// How much longer a box may take to stop because it drains, for `ovid deploy` and `ovid grid`.

#include <algorithm>
#include <chrono>

#include "replication/cluster/layout/relay.hpp"
#include "replication/config/registry.hpp"

namespace ovid::app {

/// Returns the longest time for which a box of the service drains. It is 0 without applications.
inline std::chrono::seconds longest_drain(const config::Configuration& service,
                                          const AgentKinds& kinds) {
  base::Duration longest{};
  for (const auto& [id, agent] : service.agents)
    if (kind_of(kinds, agent).application)
      longest = std::max(longest, cluster::drain_time_of(agent.attributes) + cluster::kDrainMargin);
  return std::chrono::ceil<std::chrono::seconds>(longest);
}

}  // namespace ovid::app
