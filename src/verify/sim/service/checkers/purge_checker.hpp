#pragma once

// Has the boxes of some seeds purge their disks, at short intervals and on request. After a
// requested purge, a box's files must have no log entry that was applied anywhere before the
// request. The other checkers show that a purge loses nothing.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_purge_checker(ServiceRun& run);

}  // namespace ovid::service_sim
