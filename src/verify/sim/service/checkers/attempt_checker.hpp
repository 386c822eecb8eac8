#pragma once

// Checks when the attempts of tasks begin, and that they get their signals.
//
// Under all faults, an attempt begins only if its box's committed state allows it: the task is
// open and not parked, and the delay that it has asked for is over.
//
// Two more rules hold within `drain_seconds` of an attempt's start, if the grid has had nothing but
// planned changes since shortly before. No second attempt begins while it runs, or after it has
// returned. And it is signalled within a second once its task has left the outbox.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

/// Needs the plugins FakeTasks and EntityChecker.
std::unique_ptr<Plugin> make_attempt_checker(ServiceRun& run);

}  // namespace ovid::service_sim
