#pragma once

// An agent that calls another one (examples/shop.toml). It needs no retries and no duplicate
// detection.
//
//   buy ITEM    takes one from the stock, and replies "order N confirmed" or "order N sold out"

#include "ovid/app/agent_kinds.hpp"

namespace ovid::examples {

app::AgentKind orders_kind();

}  // namespace ovid::examples
