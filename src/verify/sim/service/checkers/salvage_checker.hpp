#pragma once

// In a quarter of the seeds, copies the directories of all boxes at random moments, and runs the
// code of `ovid restore` on them: as they are, mixed with older copies, and damaged. Its clients
// append unique elements to lists, so each list shows which calls were executed, and in what order.
// It skips applications: after damage, their guarantees no longer say which sends take effect.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_salvage_checker(ServiceRun& run);

}  // namespace ovid::service_sim
