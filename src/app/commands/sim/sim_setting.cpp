#include "app/commands/sim/sim_setting.hpp"

#include <algorithm>
#include <iomanip>
#include <iterator>
#include <sstream>
#include <utility>
#include <vector>

#include "platform/cli/arguments.hpp"
#include "verify/sim/faults/script.hpp"

namespace ovid::app {
namespace {

/// The words after "ovid sim".
std::vector<std::string> arguments_in(const std::string& command) {
  std::istringstream stream(command);
  std::vector<std::string> words;
  for (std::string word; stream >> std::quoted(word);) words.push_back(word);
  words.erase(words.begin(), words.begin() + std::min<std::ptrdiff_t>(2, std::ssize(words)));
  return words;
}

std::variant<SimOptions, std::string> options_in(const record::Inputs& inputs,
                                                 const AgentKinds& kinds) {
  RawSim raw;
  raw.kinds = kinds;
  const auto declare = [&raw](CLI::App& sim) { declare_sim(sim, raw); };
  if (auto what = misread(declare, arguments_in(inputs.command))) return *std::move(what);
  if (!inputs.scenario.empty()) raw.script = "recorded";
  return sim_options_of(raw);
}

}  // namespace

std::variant<sim::Setting, std::string> setting_of(const SimOptions& options,
                                                   const std::string& scenario) {
  const sim::CampaignOptions& campaign = options.campaign;
  const observe::Names names = sim::names_of(campaign.mode);
  auto actions = sim::parse_script(scenario, campaign.nodes, campaign.length, names);
  if (auto* what = std::get_if<std::string>(&actions)) return std::move(*what);
  sim::WorldOptions world{.nodes = campaign.nodes,
                          .seed = options.seeds.first,
                          .make_agents = campaign.make_agents,
                          .links = campaign.links,
                          .network = campaign.network,
                          .healthy = campaign.healthy};
  world.names = names;
  world.scenario = true;
  world.broadcasts_until = campaign.length;
  auto coverage = sim::has_workload(campaign.mode)
                      ? sim::set_cast(world, campaign.cast(world.seed, campaign))
                      : nullptr;
  world.permit_wipe = nullptr;
  world.links.unacked_bytes_max = sim::unacked_bytes_max(campaign);
  return sim::Setting{std::move(world), std::get<std::vector<sim::Action>>(std::move(actions)),
                      std::move(coverage)};
}

std::variant<Repetition, std::string> repetition_of(const record::Inputs& inputs,
                                                    const AgentKinds& kinds) {
  const auto parsed = options_in(inputs, kinds);
  if (const auto* what = std::get_if<std::string>(&parsed)) return *what;
  const auto& options = std::get<SimOptions>(parsed);
  const sim::CampaignOptions& campaign = options.campaign;
  if (inputs.scenario.empty())
    return Repetition{sim::setting_of(campaign, options.seeds.first), sim::length_of(campaign)};
  auto setting = setting_of(options, inputs.scenario);
  if (auto* what = std::get_if<std::string>(&setting)) return std::move(*what);
  return Repetition{std::get<sim::Setting>(std::move(setting)), campaign.length};
}

}  // namespace ovid::app
