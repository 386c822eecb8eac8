#pragma once

// An inventory that can be sharded by item (examples/shop.toml).
//
//   add ITEM          replies with the new count
//   count ITEM        the same, without changing it
//   take ITEM ORDER   replies "ORDER confirmed" or "ORDER sold out"

#include "ovid/app/agent_kinds.hpp"

namespace ovid::examples {

app::AgentKind stock_kind();

}  // namespace ovid::examples
