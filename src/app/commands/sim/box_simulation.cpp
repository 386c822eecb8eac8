#include "app/commands/sim/box_simulation.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "compat/json/interface.hpp"
#include "config/registry.hpp"
#include "core/agent/forwarding.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "harness/checkers.hpp"
#include "harness/judged.hpp"
#include "harness/scripted.hpp"
#include "harness/service_campaign.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

using config::Configuration;
using config::PhysicalId;

/// An agent whose visits to rare states are counted.
class StateCounter final : public agent::Agent {
 public:
  StateCounter(std::unique_ptr<agent::Agent> agent, sim::Coverage& coverage)
      : agent_(std::move(agent)), coverage_(coverage) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override {
    CountingEffects counting(effects, coverage_);
    agent_->step(event, counting);
  }

 private:
  const std::unique_ptr<agent::Agent> agent_;
  sim::Coverage& coverage_;
};

/// The state of one seed's run that outlives its processes. Must outlive the agents that it makes.
class ServiceRun {
 public:
  ServiceRun(Configuration grid, AgentKinds kinds, std::uint64_t seed)
      : grid_(std::move(grid)), kinds_(std::move(kinds)), seed_(seed) {
    checkers_.add(grid_, kinds_);
    for (const auto& [id, plan] : grid_.agents)
      for (const std::string& name : kind_of(kinds_, plan).rare_states) coverage_.states[name];
  }

  const sim::Coverage& coverage() const { return coverage_; }

  std::vector<node::Hosted> make_box(const sim::Birth& birth) {
    auto agents = compat::agents_of_box(kinds_, grid_, birth.node.value,
                                        {"chatroom", std::make_unique<agents::Chatroom>(),
                                         std::make_unique<agents::ChatroomPromises>()},
                                        [&](PhysicalId id, std::unique_ptr<agent::Agent> agent) {
                                          return instrument(id, birth.life, std::move(agent));
                                        });
    for (const PhysicalId id : compat::agents_of(grid_, birth.node.value))
      if (const auto checker = checkers_.of(grid_.agents.at(id).type))
        agents[compat::address_of(grid_, id).agent.value].promises =
            std::make_unique<box::Judgement>(checker);
    return agents;
  }

  const KindCheckers& checkers() const { return checkers_; }

  /// Permits a wipe, and remembers it, if all data of the box is redundant.
  bool permit_wipe(base::NodeId node) {
    const std::set<std::uint16_t>& losing = stateful_[node.value];
    std::set<std::uint16_t> wiped = wiped_;
    wiped.insert(losing.begin(), losing.end());
    for (const std::uint16_t agent : losing)
      if (!checkers_.tolerate_wipe(agent, wiped)) return false;
    wiped_ = std::move(wiped);
    return !losing.empty();
  }

  std::optional<std::string> unanswered() const {
    for (const auto& [id, progress] : progress_)
      if (progress.awaits_replies && !progress.finished)
        return fmt::format("agent {} got no reply to \"{}\" after the faults had stopped", id.value,
                           base::shown(progress.last_line));
    return std::nullopt;
  }

  std::string describe() const {
    return checkers_.describe(grid_, [this](PhysicalId id) {
      const bool awaits =
          kind_of(kinds_, grid_.agents.at(id)).talks_to_person && workload_of(id, 1).awaits_replies;
      return awaits ? "every request is answered" : "";
    });
  }

 private:
  TerminalWorkload workload_of(PhysicalId id, int incarnation) const {
    return typed_lines(kind_of(kinds_, grid_.agents.at(id)),
                       workload_context(grid_, id, incarnation, seed_));
  }

  std::unique_ptr<agent::Agent> instrument(PhysicalId id, int incarnation,
                                           std::unique_ptr<agent::Agent> agent) {
    const config::AgentPlan& plan = grid_.agents.at(id);
    if (agent->needs_store()) stateful_[plan.box].insert(id.value);
    agent = std::make_unique<StateCounter>(std::move(agent), coverage_);
    if (const auto checker = checkers_.of(plan.type))
      agent = std::make_unique<box::Judged>(std::move(agent), id, checker);
    if (!kind_of(kinds_, plan).talks_to_person) return agent;
    TerminalWorkload workload = workload_of(id, incarnation);
    progress_[id] = {workload.awaits_replies, &coverage_.operations};
    return std::make_unique<box::Scripted>(
        std::move(agent), workload.next ? std::move(workload.next) : each_of({}), kThinkTimeMax,
        each_of(std::move(workload.final_lines)), &progress_[id]);
  }

  const Configuration grid_;
  const AgentKinds kinds_;
  const std::uint64_t seed_;
  KindCheckers checkers_;
  std::map<PhysicalId, box::Scripted::Progress> progress_;   // of each terminal's last incarnation
  std::map<std::size_t, std::set<std::uint16_t>> stateful_;  // by box: agents with a store
  std::set<std::uint16_t> wiped_;
  sim::Coverage coverage_;
};

}  // namespace

void simulate_configuration(const Configuration& grid, const AgentKinds& kinds,
                            sim::CampaignOptions& campaign) {
  campaign.service = true;
  campaign.cast = [grid, kinds, randomize = campaign.draw](std::uint64_t seed) {
    Configuration varied = grid;
    const RandomBelow random = generator_of(seed ^ 0x76617279);
    bool restless = false;
    for (const auto& [id, plan] : grid.agents) {
      const AgentKind& kind = kind_of(kinds, plan);
      restless |= kind.restless;
      if (randomize && kind.randomize) kind.randomize(varied, id, random);
    }
    const auto run = std::make_shared<ServiceRun>(std::move(varied), kinds, seed);
    return sim::Cast{.make_agents = [run](const sim::Birth& birth) { return run->make_box(birth); },
                     .judge = [run] { return run->checkers().finish(); },
                     .restless = restless,
                     .calm = [run] { run->checkers().calm(); },
                     .permit_wipe = [run](base::NodeId node) { return run->permit_wipe(node); },
                     .unanswered = [run] { return run->unanswered(); },
                     .coverage = {run, &run->coverage()}};
  };
}

std::optional<std::string> simulate_file(const RawSim& raw, SimOptions& options) {
  std::vector<std::string> paths{raw.file};
  for (std::string_view left = raw.apply; !left.empty(); left = base::halves_of(left, ',').second)
    paths.emplace_back(base::halves_of(left, ',').first);
  std::vector<Configuration> files;
  for (const std::string& path : paths) {
    auto file = read_offline(path, raw.kinds);
    if (std::holds_alternative<Unusable>(file)) return path + " cannot be used";
    files.push_back(std::get<Configuration>(std::move(file)));
  }
  if (files.size() > 1 || files.front().is_service()) {
    if (const std::string why = rehearsal_obstacle(files); !why.empty()) return "--apply: " + why;
    options.checks = simulate_service(std::move(files), raw.kinds, options.campaign);
  } else {
    options.campaign.nodes = static_cast<int>(files.front().boxes.size());
    simulate_configuration(files.front(), raw.kinds, options.campaign);
    options.checks = ServiceRun(files.front(), raw.kinds, 0).describe();
  }
  return std::nullopt;
}

}  // namespace ovid::app
