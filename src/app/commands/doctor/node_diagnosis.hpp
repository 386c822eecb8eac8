#pragma once
// What keeps one node out of its grid, whatever its peers do.

#include <optional>

#include "app/commands/doctor/examination.hpp"
#include "app/commands/doctor/finding.hpp"

namespace ovid::app {

/// The first cause that explains why the node is missing, or what cannot be known about it.
std::optional<Finding> diagnose_node(const Examination& examination, int id);

}  // namespace ovid::app
