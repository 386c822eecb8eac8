#pragma once

// Adapts an ovid._agents.host.Host to the agent contract. Events are copied into Python and effects
// come back as a list of values, so Python never holds a pointer that could outlive a step.

#include <memory>

#include "ovid/agent/agent.hpp"
#include "sdk/python/reference.hpp"
#include "sdk/python/watchdog.hpp"

namespace ovid::python {

/// Call it with the GIL. The watchdog must outlive the agent.
std::unique_ptr<agent::Agent> make_hosted_agent(const py::object& host, Watchdog& watchdog);

// For the handler that runs on this thread.
/// Elapsed and Unix time in ns; None in export_keys and between steps.
py::object step_time();
std::uint32_t choose(std::uint32_t count);

/// None if the agent is null or not written in Python. Call it with the GIL.
py::object host_of(const agent::Agent* agent);

}  // namespace ovid::python
