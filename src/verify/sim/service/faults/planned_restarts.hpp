#pragma once

// Carries out the fault `shutdown` with the app::Shutdown of a real box, and checks it: the box
// drains its tasks for a limited time, then exits within a second whatever the others do, and every
// call has a result once it has handed over. In a healthy grid it drains only while it has to,
// leads nothing after the handover, and no call to a store fails because of it.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

std::unique_ptr<Plugin> make_planned_restarts(ServiceRun& run);

/// The process of this box ends now, as the operator has planned.
void note_planned_exit(const ServiceRun& run, cluster::BoxNumber box);
/// Returns whether no fault has had effects since then, apart from shutdowns of one box at a time.
bool has_only_planned_changes(const ServiceRun& run, base::Time since);

}  // namespace ovid::service_sim
