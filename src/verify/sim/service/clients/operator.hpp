#pragma once

// The simulated operator of a service.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// Runs the code of the real commands. It applies the later files of the scenario, and draws
/// backups, restores, upgrades, aborts, drops of sends and timers, and the loss of a majority. It
/// resumes a restored application after a while, and raises the capacity of one that has used up
/// its margin. Needs the plugins Callers, BoxServices, EntityChecker and Upgrades.
std::unique_ptr<Plugin> make_operator(ServiceRun& run);

}  // namespace ovid::service_sim
