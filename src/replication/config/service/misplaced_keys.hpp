#pragma once
// In TOML, a key belongs to the table above it, so a top-level key that is added at the end of a
// file causes errors that seem unrelated.

#include <vector>

#include "replication/config/json.hpp"
#include "replication/config/mistake.hpp"

namespace ovid::config {

/// Moves to `root` the top-level keys that are inside tables and have caused some of `mistakes`.
/// Returns one mistake for each. Boxes, agents, routes and attributes may have the same names.
std::vector<Mistake> hoist_misplaced_keys(Json& root, const std::vector<Mistake>& mistakes);

}  // namespace ovid::config
