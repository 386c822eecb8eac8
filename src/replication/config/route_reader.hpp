#pragma once
// Reads what one agent's virtual destinations stand for: {"<virtual>": {"<agent>": <port>}}.
// Several targets may stand in one object, in a list of objects, or under the same virtual id
// again.

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "ovid/config/configuration.hpp"
#include "replication/config/complaints.hpp"
#include "replication/config/json.hpp"

namespace ovid::config {

/// Decimal, 0..65535, without leading zeros.
std::optional<std::uint16_t> read_id(std::string_view text);

/// `agents`: those that there are, and their lines.
Routes read_routes(const Json& routes, const std::map<PhysicalId, int>& agents,
                   Complaints& complaints);

}  // namespace ovid::config
