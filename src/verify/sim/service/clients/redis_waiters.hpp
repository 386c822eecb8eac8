#pragma once

// Clients of a Redis gateway that wait: consumers of a queue, and subscribers. It checks that no
// job is lost or goes to two consumers, that none stays queued while consumers wait, and that a
// subscriber gets every later message once and in order until its connection is closed. A reader of
// a stream must get each acknowledged entry once.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_redis_waiters(ServiceRun& run);

}  // namespace ovid::service_sim
