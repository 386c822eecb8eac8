#pragma once

// Compares the parts of two service files that the planner ignores: addresses, keys and gateways.

#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// One line for each step.
std::vector<std::string> file_differences(const config::Configuration& from,
                                          const config::Configuration& to);

}  // namespace ovid::app
