#pragma once

// Checks the leaders of stores and of the controller, with `--apply` or `--progress`. Each must end
// on its preferred box. It must neither return to a box that has only just started, nor leave its
// preferred box without a cause. Other agents may have reasons to stay where they are.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_leader_checker(ServiceRun& run);

}  // namespace ovid::service_sim
