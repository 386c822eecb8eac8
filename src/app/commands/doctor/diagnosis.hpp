#pragma once
// Why nodes do not see each other, concluded from an examination.

#include <vector>

#include "app/commands/doctor/examination.hpp"
#include "app/commands/doctor/finding.hpp"

namespace ovid::app {

/// Per node the first cause that explains its absence, then what lies between nodes, then the
/// machine.
std::vector<Finding> diagnose(const Examination& examination);

}  // namespace ovid::app
