#pragma once
// `ovid sim`: runs grids in the simulator, for many seeds or for a scenario.

#include "app/commands/sim/sim_options.hpp"

namespace ovid::app {

/// Exit status: 0 every promise held, 1 one was broken, 2 the script cannot be read, or there was
/// not one of the faults that were asked for. Results go
/// to standard output, progress to standard error.
int run_sim(const SimOptions& options);

}  // namespace ovid::app
