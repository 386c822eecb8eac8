#pragma once

// Checks that no healthy leader of an application hands over to a box whose worker is starting.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_handover_checker(ServiceRun& run);

}  // namespace ovid::service_sim
