#pragma once

// Carries out the fault `shutdown` in a box, and checks it: the box exits within a second whatever
// the others do, and every call has a result by then. In a healthy grid it leads nothing when it
// exits, and no call to a store fails because of it.

#include <memory>

#include "harness/plugin.hpp"

namespace ovid::harness {

class ServiceRun;

std::unique_ptr<Plugin> make_planned_restarts(ServiceRun& run);

}  // namespace ovid::harness
