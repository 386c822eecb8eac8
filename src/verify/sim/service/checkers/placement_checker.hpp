#pragma once

// Checks rebalancings, without using the planner. Each must replace one voter of a group at a time,
// give no zone or host a majority on its way, and end with a spread and even placement.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_placement_checker(ServiceRun& run);

}  // namespace ovid::service_sim
