#pragma once

// A lock service with timers and volatile state (examples/lease.toml).
//
//   acquire NAME    waits its turn, then replies "NAME holds lease N"; N never repeats
//   release N       replies "released" or "expired"

#include "ovid/app/agent_kinds.hpp"

namespace ovid::examples {

app::AgentKind lease_kind();

}  // namespace ovid::examples
