#pragma once

// Passes the steps of agents to the trace and the recording of a run, if it has either.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

std::unique_ptr<Plugin> make_agent_trace(ServiceRun& run);

}  // namespace ovid::service_sim
