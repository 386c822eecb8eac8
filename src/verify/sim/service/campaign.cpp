#include "verify/sim/service/campaign.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agents/legacy_json/interface.hpp"
#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "verify/sim/service/judged.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

/// Each agent runs directly on the node of its box.
class JsonRun final : public Run {
 public:
  JsonRun(config::Configuration file, std::shared_ptr<const app::AgentKinds> all_kinds,
          std::uint64_t of)
      : Run(std::move(file), std::move(all_kinds), of) {
    for (const auto& [id, plan] : grid.agents)
      for (const std::string& name : kind_of(id).rare_states) coverage.states[name];
  }

 private:
  std::vector<node::Hosted> make_box(const sim::Birth& birth) override {
    const std::size_t box = birth.node.value;
    auto agents = compat::agents_of_box(
        *kinds, grid, box,
        {"chatroom", std::make_unique<agents::Chatroom>(),
         std::make_unique<agents::ChatroomPromises>()},
        [&](config::PhysicalId id, std::unique_ptr<agent::Agent> agent) {
          if (agent->needs_store()) stateful_[box].insert(id.value);
          return instrument(count_states(std::move(agent)), id, birth.life, *birth.control);
        });
    for (const config::PhysicalId id : compat::agents_of(grid, box))
      if (const auto invariants = invariants_of(id))
        agents[compat::address_of(grid, id).agent.value].promises =
            std::make_unique<box::Judgement>(invariants);
    return agents;
  }

  bool permit_wipe(base::NodeId box) override {
    const std::set<std::uint16_t>& losing = stateful_[box.value];
    std::set<std::uint16_t> wiped = wiped_;
    wiped.insert(losing.begin(), losing.end());
    for (const std::uint16_t agent : losing)
      if (std::ranges::none_of(invariants_, [&](const auto& each) {
            return each.second->tolerates_wipe(agent, wiped);
          }))
        return false;
    wiped_ = std::move(wiped);
    return !losing.empty();
  }

  std::map<std::size_t, std::set<std::uint16_t>> stateful_;  // by box: agents with a store
  std::set<std::uint16_t> wiped_;
};

/// Gives the agents that a hook has added to a service file what such a file requires.
void name_added_agents(config::Configuration& varied, const config::Configuration& file) {
  std::set<std::string> names{""};
  for (const auto& [id, plan] : file.agents) names.insert(plan.name);
  for (auto& [id, plan] : varied.agents) {
    if (file.agents.contains(id)) continue;
    if (!names.insert(plan.name).second) plan.name = fmt::format("{}-{}", plan.type, id.value);
    if (plan.boxes.empty()) plan.boxes = {plan.box};
  }
}

config::Configuration randomized(const config::Configuration& file, const app::AgentKinds& kinds,
                                 std::uint64_t seed) {
  config::Configuration varied = file;
  const app::RandomBelow random = generator_of(seed ^ 0x76617279);
  for (const auto& [id, plan] : file.agents)
    if (const app::AgentKind& kind = app::kind_of(kinds, plan); kind.randomize)
      // A named agent gets the same numbers in all files of a rehearsal.
      kind.randomize(varied, id,
                     plan.name.empty() ? random : generator_of(base::text_hash(plan.name, seed)));
  return varied;
}

std::string simulate_json(const config::Configuration& file, const app::AgentKinds& all_kinds,
                          sim::CampaignOptions& campaign) {
  const auto kinds = std::make_shared<const app::AgentKinds>(all_kinds);
  campaign.nodes = static_cast<int>(file.boxes.size());
  campaign.cast = [file, kinds, randomize = campaign.draw](std::uint64_t seed, const auto&) {
    return Run::cast_of(
        std::make_shared<JsonRun>(randomize ? randomized(file, *kinds, seed) : file, kinds, seed));
  };
  return JsonRun(file, kinds, 0).describe();
}

std::string simulate_service(const Scenario& scenario, sim::CampaignOptions& campaign,
                             sim::ServiceMode& service) {
  campaign.nodes = static_cast<int>(scenario.boxes.size());
  service.names = observe::Names(scenario.boxes);
  service.message_faults = scenario.has_message_faults;
  campaign.cast = [scenario](std::uint64_t seed, const sim::CampaignOptions& options) {
    Scenario reduced = scenario;
    reduced.reduction = options.reduction;
    if (options.reduction.plain) reduced.faults.clear();
    reduced.length = sim::length_of(options);
    for (std::size_t i = 0; scenario.randomize && i < scenario.files.size(); ++i) {
      config::Configuration varied = randomized(scenario.files[i], *scenario.kinds, seed);
      name_added_agents(varied, scenario.files[i]);
      reduced.replace(i, std::move(varied));
    }
    return Run::cast_of(std::make_shared<ServiceRun>(std::move(reduced), seed));
  };
  const std::shared_ptr<Run> run = std::make_shared<ServiceRun>(scenario, 0);
  return run->describe();
}

}  // namespace

std::string rehearsal_obstacle(const std::vector<config::Configuration>& files) {
  if (files.size() == 1) return {};
  const config::Configuration& first = files.front();
  std::map<std::string, std::string> types;
  for (const config::Configuration& file : files) {
    if (!file.is_service() || file.name != first.name)
      return "all files must be service files with the same name";
    for (const config::Configuration& other : files)
      if (std::ranges::find_first_of(file.boxes, other.boxes, {}, &config::Box::name,
                                     &config::Box::name) == file.boxes.end())
        return "a change must keep at least one box";
    if (files.size() > 2 && file.agents.size() != first.agents.size())
      return "the files of a random sequence must have the same agents";
    for (const auto& [id, plan] : file.agents)
      if (types.emplace(plan.name, plan.type).first->second != plan.type)
        return "a rehearsal cannot change the type of " + plan.name;
  }
  return {};
}

std::string simulate(std::vector<config::Configuration> files, const app::AgentKinds& kinds,
                     sim::CampaignOptions& campaign) {
  base::check(sim::has_workload(campaign.mode), "the mode is that of a configuration");
  for (const app::AgentKind& kind : kinds)
    if (kind.loader) kind.loader->begin_simulation();
  auto* service = std::get_if<sim::ServiceMode>(&campaign.mode);
  if (!service) return simulate_json(files.front(), kinds, campaign);
  return simulate_service({std::move(files), kinds, campaign, *service}, campaign, *service);
}

}  // namespace ovid::service_sim
