#include "replication/config/registry.hpp"

#include <algorithm>

#include "replication/config/kind_loader.hpp"

namespace ovid::app {

std::vector<config::AgentType> types_of(const AgentKinds& kinds) {
  std::vector<config::AgentType> types;
  for (const AgentKind& each : kinds) types.push_back(each.type);
  return types;
}

const AgentKind& kind_of(const AgentKinds& kinds, const config::AgentPlan& plan) {
  return kind_of(kinds, plan.type);
}

const AgentKind& kind_of(const AgentKinds& kinds, const std::string& type) {
  if (KindLoader* loader = loader_of(kinds, type)) return loader->load(type);
  return *std::find_if(kinds.begin(), kinds.end(),
                       [&type](const AgentKind& each) { return each.type.name == type; });
}

}  // namespace ovid::app
