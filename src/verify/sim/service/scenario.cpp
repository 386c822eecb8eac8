#include "verify/sim/service/scenario.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "agents/entities/check/settle.hpp"
#include "agents/kinds/service_spec.hpp"
#include "replication/cluster/layout/planner.hpp"

namespace ovid::service_sim {
namespace {

cluster::Spec simulated_spec(const Scenario& scenario, const config::Configuration& file) {
  cluster::Spec spec = app::spec_of(file, *scenario.kinds);
  spec.file.clear();          // so that comments do not affect a seed
  spec.max_versions.clear();  // no operator would raise them
  for (auto& [name, number] : spec.boxes) number = scenario.boxes.at(name);
  if (scenario.mix != sim::Mix::Releases) return spec;
  // The earlier release may not know the attributes of level 7.
  for (auto& [name, agent] : spec.agents) {
    const config::Attributes given = std::exchange(agent.attributes, {});
    for (const auto& [attribute, value] : given.all())
      if (agent.logging != cluster::Logging::Keyed ||
          (attribute != cluster::kMarginAttribute && attribute != cluster::kHistoryAttribute))
        agent.attributes.set(attribute, value);
  }
  return spec;
}

}  // namespace

Scenario::Scenario(std::vector<config::Configuration> all_files, const app::AgentKinds& all_kinds,
                   const sim::CampaignOptions& campaign, const sim::ServiceMode& service)
    : files(std::move(all_files)),
      kinds(std::make_shared<const app::AgentKinds>(all_kinds)),
      randomize(campaign.draw),
      checks_progress(service.progress),
      faults(campaign.faults),
      planned_length(campaign.length),
      length(campaign.length),
      is_unreliable(service.delivery == sim::Delivery::Unreliable),
      requires_replies(service.requires_replies),
      fuel(service.fuel > 0 ? service.fuel : entities::kDefaultFuel),
      mix(service.mix),
      restarts_agents(std::ranges::count(faults, sim::Verb::Crash) > 0 &&
                      campaign.fault_count == 0 && files.size() == 1) {
  for (const config::Configuration& file : files)
    for (const config::Box& box : file.boxes) boxes[box.name];
  cluster::BoxNumber next = 0;
  for (auto& [name, number] : boxes) number = next++;
  for (const config::Configuration& file : files) specs.push_back(simulated_spec(*this, file));
  for (const cluster::Spec& spec : specs)
    for (const auto& [name, agent] : spec.agents)
      has_message_faults |= !agent.routes.empty() && (service.delays || is_unreliable);
}

void Scenario::replace(std::size_t index, config::Configuration file) {
  if (file != files[index]) specs[index] = simulated_spec(*this, file);
  files[index] = std::move(file);
}

config::Configuration Scenario::united() const {
  config::Configuration all = files.front();
  std::map<std::string, config::PhysicalId> ids;
  for (const auto& [id, plan] : all.agents) ids[plan.name] = id;
  std::uint16_t last = all.agents.empty() ? std::uint16_t{0} : all.agents.rbegin()->first.value;
  for (const config::Configuration& file : files) {
    for (const auto& [id, plan] : file.agents)
      if (!ids.contains(plan.name)) ids[plan.name] = {++last};
    for (auto [id, plan] : file.agents) {
      for (auto& [route, targets] : plan.routes)
        for (config::Target& target : targets)
          target.agent = ids.at(file.agents.at(target.agent).name);
      plan.box = 0;
      all.agents.emplace(ids.at(plan.name), plan).first->second.routes.merge(plan.routes);
    }
  }
  return all;
}

}  // namespace ovid::service_sim
