#include "server/service/call_meters.hpp"

#include "config/registry.hpp"
#include "drivers/net/now.hpp"
#include "entities/application.hpp"
#include "operator/method_health.hpp"

namespace ovid::app {

entities::CallMeter* CallMeters::find(const std::string& agent) {
  const auto& agents = supervisor_.layout().spec.agents;
  const auto spec = agents.find(agent);
  if (spec == agents.end() || spec->second.logging != cluster::Logging::Keyed) return nullptr;
  const std::string& type = spec->second.type;
  auto& by_type = meters_[agent];
  if (const auto known = by_type.find(type); known != by_type.end()) return &known->second;
  const AgentKind& kind = kind_of(kinds_, type);
  if (!kind.application) return nullptr;
  const auto code = [this, agent] {
    return running_code({supervisor_.layout(), supervisor_.reports()}, agent);
  };
  const entities::CallMeter::Settings settings{kind.application->schema(), kind.version, net::now,
                                               code};
  return &by_type.try_emplace(type, settings).first->second;
}

std::map<std::string, entities::ApplicationFigures> CallMeters::figures() {
  std::map<std::string, entities::ApplicationFigures> all;
  for (const auto& [agent, spec] : supervisor_.layout().spec.agents)
    if (const entities::CallMeter* meter = find(agent)) all[agent] = meter->figures();
  return all;
}

}  // namespace ovid::app
