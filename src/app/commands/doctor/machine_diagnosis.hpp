#pragma once
// What this machine does to its nodes, running or not: limits, ports, clock, processors.

#include <vector>

#include "app/commands/doctor/examination.hpp"
#include "app/commands/doctor/finding.hpp"

namespace ovid::app {

/// Nothing if no node of the grid has its place here.
std::vector<Finding> diagnose_machine(const Examination& examination);

}  // namespace ovid::app
