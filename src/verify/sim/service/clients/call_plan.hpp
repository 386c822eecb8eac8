#pragma once

// Plans when the simulated callers of a run make their calls.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "verify/sim/service/scenario.hpp"

namespace ovid::service_sim {

/// A caller that still waits for a reply, or whose box is down, lets its slot pass.
struct CallSlot {
  std::size_t number = 0;  ///< in the whole plan
  base::Duration at{};     ///< actual
};

/// The slots of each caller, in order. They come in bursts, so that calls overlap.
std::vector<std::vector<CallSlot>> plan_calls(const Scenario& scenario, std::size_t callers,
                                              std::uint64_t seed);

}  // namespace ovid::service_sim
