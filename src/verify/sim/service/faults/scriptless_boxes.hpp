#pragma once

// With `--mix features`, boxes without Lua found the stores, and restart with or without it. Every
// shard must then refuse every script, whichever box executes it.

#include <memory>

#include "verify/sim/service/plugin.hpp"

namespace ovid::service_sim {

class ServiceRun;

std::unique_ptr<Plugin> make_scriptless_boxes(ServiceRun& run);

}  // namespace ovid::service_sim
