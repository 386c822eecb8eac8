#pragma once
// The rate at which records get from a client's line into the logs of all other nodes.

#include <functional>
#include <optional>

#include "bench/grid.hpp"
#include "bench/load.hpp"

namespace ovid::bench {

/// Is called when all nodes see each other. A process that it returns lives as long as the grid.
using Attend = std::function<std::optional<Child>(const Grid&)>;

/// A new grid: from the first byte of the first line to the last record in the last log.
Rate grid_rate(const Starter& starter, const Load& load, const Attend& attend = {});

}  // namespace ovid::bench
