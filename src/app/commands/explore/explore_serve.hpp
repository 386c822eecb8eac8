#pragma once

// `ovid explore --serve`: the explorer behind the page of src/verify/explore/stepper.

#include "app/commands/explore/explore_options.hpp"
#include "verify/explore/schedule.hpp"

namespace ovid::app {

/// The page begins after `initial`. Returns the exit status after SIGINT.
int serve_exploration(const ExploreOptions& options, const explore::Model& model,
                      const explore::Schedule& initial);

}  // namespace ovid::app
