#pragma once

// Finds the tasks, calls and children whose outcomes a salvage has lost, although a workflow still
// waits for them.

#include <string>
#include <vector>

#include "agents/entities/records.hpp"

namespace ovid::entities {

/// Makes each such await raise GaveUp once the application is resumed, and returns warnings that
/// name the workflows. `tables` has the table of each partition, whose lanes must fit together.
std::vector<std::string> give_up_lost_replies(const std::vector<table::Table*>& tables);

}  // namespace ovid::entities
