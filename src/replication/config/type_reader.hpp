#pragma once
// Looks up an agent's type and what it requires of the agent's routes, for both file formats.

#include <span>
#include <string>
#include <vector>

#include "ovid/config/agent_type.hpp"
#include "replication/config/complaints.hpp"

namespace ovid::config {

/// By name or alias; null if there is none.
const AgentType* find_type(std::span<const AgentType> types, const std::string& name);

/// `type` is the member of `agent`, or null if it is missing. Returns null after an error.
const AgentType* read_type(std::span<const AgentType> types, const Json& agent, const Json* type,
                           Complaints& complaints);

struct RequiredRoute {
  VirtualId id;
  std::string key;  ///< "routes", or the attribute that lists the id
};
std::vector<RequiredRoute> required_routes(const AgentType& type, const Attributes& attributes);

/// Checks AttributeRule::agents_of.
void check_counts(const AgentType& type, const AgentPlan& plan, const Json& attrs,
                  Complaints& complaints);

}  // namespace ovid::config
