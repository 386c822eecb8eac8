#pragma once
// How fast values become durable, and how long a store takes to open.

#include <string>

#include "bench/table.hpp"

namespace ovid::bench {

/// Values of 100 B, one and 1,000 a sync, in `pairs` turns of all keepers; and a restart with
/// 1,000,000 values, `rounds` times. Uses a new folder in `folder`, and removes it.
void measure_store(const std::string& folder, int pairs, int rounds, Table& table);

}  // namespace ovid::bench
