#pragma once
// Reads the object `attrs` of one agent by the rules of its type.

#include <vector>

#include "ovid/config/agent_type.hpp"
#include "ovid/config/attributes.hpp"
#include "replication/config/complaints.hpp"
#include "replication/config/json.hpp"

namespace ovid::config {

/// `attrs` is an object. Whether Destinations have routes is not looked at.
Attributes read_attributes(const Json& attrs, const AgentType& type, Complaints& complaints);

}  // namespace ovid::config
