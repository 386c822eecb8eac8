#pragma once

// Gives the boxes their wall and monotonic clocks. With `drift` among the faults, those of one box
// may run at wrong rates and jump. Checks the time of every step that asks for it against the true
// time.

#include <chrono>
#include <memory>
#include <string>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

/// What a correct wall clock shows when a run begins: 2030-01-01.
inline constexpr base::Duration kSimulatedEpoch = std::chrono::seconds(1'893'456'000);

std::unique_ptr<Plugin> make_wrong_clocks(ServiceRun& run);
bool has_wrong_clock(const ServiceRun& run);
/// How early a deadline of this agent may have ended, given the clocks of this run.
base::Duration deadline_tolerance(const ServiceRun& run, const std::string& agent);
/// Returns a lower bound for the true time at which an input of this agent arose.
base::Time earliest_time(const ServiceRun& run, const std::string& agent,
                         const cluster::Input& input);

}  // namespace ovid::service_sim
