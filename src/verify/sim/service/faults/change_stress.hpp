#pragma once

// Makes the changes of a rehearsal hard. Some seeds move slots in many small steps, slow down the
// receivers of messages while a change runs, or give the name of a removed box to an empty one.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_change_stress(ServiceRun& run);

}  // namespace ovid::service_sim
