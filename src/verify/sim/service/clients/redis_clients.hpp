#pragma once

// Simulated Redis clients, which drive the real sessions of the gateway with commands, pipelines
// and transactions.

#include <memory>
#include <set>
#include <string>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// Gives every box a client of each built-in store that has a Redis gateway, and checks their
/// history. Their keys begin with "r:".
/// The agents that get simulated Redis clients.
std::set<std::string> redis_stores(ServiceRun& run);
std::unique_ptr<Plugin> make_redis_clients(ServiceRun& run);

}  // namespace ovid::service_sim
