#pragma once

// Decides when a box may come back with a log cut short or with an older copy of its disk: only if
// the manual promises that it is refused, and if its groups can then do without it. Checks that
// such a box never votes.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

std::unique_ptr<Plugin> make_disk_losses(ServiceRun& run);

}  // namespace ovid::service_sim
