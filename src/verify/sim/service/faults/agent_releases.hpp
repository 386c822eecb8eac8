#pragma once

// Upgrades the code of agents during a run. A program lists the earlier releases of a kind NAME as
// the kinds NAME@1, NAME@2 and so on, with their versions. Boxes then start with the first release,
// and restart with later and sometimes earlier ones. Once the faults end, an operator installs the
// current release everywhere, and does what `ovid status` asks for.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

std::unique_ptr<Plugin> make_agent_releases(ServiceRun& run);

}  // namespace ovid::service_sim
