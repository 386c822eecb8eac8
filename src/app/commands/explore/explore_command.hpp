#pragma once

// `ovid explore`: searches the schedules of a service's agents (src/verify/explore).

#include "app/commands/explore/explore_options.hpp"

namespace ovid::app {

/// Exit status: 0 if all checks held, 1 if one failed, 2 for invalid files, 130 after SIGINT.
int run_explore(ExploreOptions options);

}  // namespace ovid::app
