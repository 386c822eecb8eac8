#pragma once

// `ovid explore --replay`: runs a saved schedule, and with --strict judges it as a regression test.

#include "app/commands/explore/explore_options.hpp"
#include "app/commands/sim/report.hpp"
#include "verify/explore/schedule.hpp"

namespace ovid::app {

/// A replay runs every handler, whereas a search caches their outcomes.
void set_replaying(explore::Model& model, bool is_replay);

/// With --strict, a search follows a replay that proves nothing. Returns the exit status.
int run_replay(const ExploreOptions& options, explore::Model& model,
               const explore::Schedule& schedule, RunReport& report);

}  // namespace ovid::app
