#pragma once

// The Redis model lets a key outlive its deadline, because faults can delay a store's time. This
// checks the other direction once the faults have ended: a key that nothing else touches expires.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_expiry_checker(ServiceRun& run);

}  // namespace ovid::service_sim
