#pragma once

// The simulated operator of a service.

#include <memory>

#include "harness/service_run.hpp"

namespace ovid::harness {

/// Applies the later files of the scenario, at whichever box leads the controller.
std::unique_ptr<Plugin> make_operator(ServiceRun& run);

}  // namespace ovid::harness
