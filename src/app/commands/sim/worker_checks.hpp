#pragma once

// Gives the applications of type "worker:PROGRAM" what `ovid sim` and `ovid explore` need: the
// checks and the workload that the program declares (docs/internals/worker-protocol.md), and a test
// of its handlers' determinism.

#include <string>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// Returns the kind whose loader provides all "worker:" types. If there is an `obstacle`, each load
/// fails with it.
AgentKind checked_worker_kinds(std::string obstacle = {});

}  // namespace ovid::app
