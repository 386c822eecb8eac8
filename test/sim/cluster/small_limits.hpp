#pragma once

// Lets the seeds of an application reach its limits. Only the campaigns' own applications use it,
// because a user's workload need not cope with the refusals.

#include <cstdint>
#include <utility>

#include "agents/entities/limits.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/service/scenario.hpp"

namespace ovid::test {

/// The simulated operator raises the capacity with `ovid apply` when a shard needs that.
inline void add_small_limits(app::AgentKind& kind) {
  using entities::Limits;
  kind.rare_states.emplace_back(service_sim::kOverloadState);
  kind.randomize = [others = std::move(kind.randomize)](config::Configuration& grid,
                                                        config::PhysicalId id,
                                                        const app::RandomBelow& random) {
    if (others) others(grid, id, random);
    if (random(2) == 0) return;
    config::Attributes& attributes = grid.agents.at(id).attributes;
    attributes.set(Limits::kCapacity, std::int64_t{1000} << random(3));
    attributes.set(Limits::kHistories, attributes.number(Limits::kCapacity) / 4);
    attributes.set(Limits::kMargin, std::int64_t{250} << random(6));
    for (const char* name : {Limits::kBacklog, Limits::kParked, Limits::kReplies})
      if (random(3) == 0) attributes.set(name, std::int64_t{400} << random(3));
  };
}

}  // namespace ovid::test
