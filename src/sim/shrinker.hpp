#pragma once
// Shrinks the failed run of a service: its faults, its calls and its time. Lists are reduced by
// deleting ever smaller runs of items (Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input", 2002).

#include <cstdint>
#include <functional>

#include "sim/campaign.hpp"

namespace ovid::sim {

/// Returns the options with `only_faults` and `reduction` of a smaller run that fails in the same
/// way. The work is bounded by a count of simulated events, so the result is the same on every
/// machine, and need not be minimal. Precondition: the seed fails with these options.
/// `go_on` may end it earlier, and `run` replaces run_seed; both may be empty.
CampaignOptions shrink_service(CampaignOptions options, std::uint64_t seed,
                               const std::function<bool()>& go_on = nullptr,
                               const std::function<Verdict(const CampaignOptions&)>& run = nullptr);

}  // namespace ovid::sim
