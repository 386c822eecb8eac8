#include "app/commands/sim/box_simulation.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/runtime/box_agents.hpp"
#include "core/base/shown.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "wiring/box/forwarding.hpp"
#include "wiring/box/judged.hpp"
#include "wiring/box/placement.hpp"
#include "wiring/box/scripted.hpp"

namespace ovid::app {
namespace {

using config::Configuration;
using config::PhysicalId;

constexpr base::Duration kThinkTimeMax = std::chrono::milliseconds(300);

RandomBelow generator_of(std::uint64_t seed) {
  return [random = std::make_shared<sim::SeededRandom>(seed)](std::uint64_t bound) {
    return random->below(bound);
  };
}

box::Scripted::NextLine each_of(std::vector<std::string> lines) {
  return [lines = std::move(lines), next = std::size_t{0}]() mutable {
    return next < lines.size() ? std::optional(lines[next++]) : std::nullopt;
  };
}

/// An agent whose visits to rare states are counted.
class StateCounter final : public agent::Agent {
 public:
  StateCounter(std::unique_ptr<agent::Agent> agent, sim::Coverage& coverage)
      : agent_(std::move(agent)), coverage_(coverage) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override {
    struct Counting final : box::Forwarding {
      Counting(agent::Effects& to, sim::Coverage& into) : Forwarding(to), coverage(into) {}
      void count_state(std::string_view name) override { ++coverage.states[std::string(name)]; }
      sim::Coverage& coverage;
    } counting(effects, coverage_);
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
    for (const auto& [id, plan] : grid_.agents) {
      const AgentKind& kind = kind_of(kinds_, plan);
      if (kind.promises && !checkers_.contains(plan.type))
        checkers_[plan.type] = kind.promises(grid_);
      for (const std::string& name : kind.rare_states) coverage_.states[name];
    }
  }

  const sim::Coverage& coverage() const { return coverage_; }

  std::vector<node::Hosted> make_box(const sim::Birth& birth) {
    auto agents = agents_of_box(kinds_, grid_, birth.node.value,
                                {"chatroom", std::make_unique<agents::Chatroom>(),
                                 std::make_unique<agents::ChatroomPromises>()},
                                [&](PhysicalId id, std::unique_ptr<agent::Agent> agent) {
                                  return instrument(id, birth.life, std::move(agent));
                                });
    for (const PhysicalId id : box::agents_of(grid_, birth.node.value))
      if (const auto checker = checkers_.find(grid_.agents.at(id).type); checker != checkers_.end())
        agents[box::address_of(grid_, id).agent.value].promises =
            std::make_unique<box::Judgement>(checker->second);
    return agents;
  }

  void faults_stopped() {
    for (const auto& [type, checker] : checkers_) checker->calm();
  }

  std::optional<std::string> finish() {
    for (const auto& [type, checker] : checkers_) {
      checker->finish();
      if (const auto& what = checker->violation()) return what;
    }
    return std::nullopt;
  }

  /// Permits a wipe, and remembers it, if all data of the box is redundant.
  bool permit_wipe(base::NodeId node) {
    const std::set<std::uint16_t>& losing = stateful_[node.value];
    std::set<std::uint16_t> wiped = wiped_;
    wiped.insert(losing.begin(), losing.end());
    for (const std::uint16_t agent : losing)
      if (!any_checker([&](const auto& each) { return each.tolerates_wipe(agent, wiped); }))
        return false;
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
    std::map<std::string, std::vector<std::string>> agents;  // by what is said of them
    for (const auto& [id, plan] : grid_.agents) {
      const std::string name = fmt::format("{} {}", plan.type, id.value);
      bool checked = kind_of(kinds_, plan).talks_to_person && workload_of(id, 1).awaits_replies;
      if (checked) agents["checked: every request is answered"].push_back(name);
      for (const auto& [type, checker] : checkers_) {
        if (type != plan.type && !checker->covers_agent(id.value)) continue;
        agents["checked: " + checker->invariant_names()].push_back(name);
        checked = true;
      }
      if (!checked) agents["not checked: agents without invariants"].push_back(name);
    }
    std::string lines = "checked: links, durability and the agent contract (all boxes)\n";
    for (const auto& [what, names] : agents)
      lines += fmt::format("{} ({})\n", what, fmt::join(names, ", "));
    return lines;
  }

 private:
  bool any_checker(const std::function<bool(const agent::Promises&)>& accepts) const {
    return std::any_of(checkers_.begin(), checkers_.end(),
                       [&](const auto& each) { return accepts(*each.second); });
  }

  TerminalWorkload workload_of(PhysicalId id, int incarnation) const {
    const config::AgentPlan& plan = grid_.agents.at(id);
    if (plan.attributes.has("script")) return {each_of(plan.attributes.texts("script"))};
    const auto unique = [id, incarnation, count = std::make_shared<int>()] {
      return fmt::format("{}.{}.{}", id.value, incarnation, ++*count);
    };
    const auto& workload = kind_of(kinds_, plan).workload;
    if (!workload) return {unique};
    const std::uint64_t salt =
        std::uint64_t{id.value} << 48 | static_cast<std::uint64_t>(incarnation) << 32;
    return workload({grid_, id, generator_of(seed_ ^ salt), unique});
  }

  std::unique_ptr<agent::Agent> instrument(PhysicalId id, int incarnation,
                                           std::unique_ptr<agent::Agent> agent) {
    const config::AgentPlan& plan = grid_.agents.at(id);
    if (agent->needs_store()) stateful_[plan.box].insert(id.value);
    agent = std::make_unique<StateCounter>(std::move(agent), coverage_);
    if (const auto checker = checkers_.find(plan.type); checker != checkers_.end())
      agent = std::make_unique<box::Judged>(std::move(agent), id, checker->second);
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
  std::map<std::string, std::shared_ptr<agent::Promises>> checkers_;  // by type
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
                     .judge = [run] { return run->finish(); },
                     .restless = restless,
                     .calm = [run] { run->faults_stopped(); },
                     .permit_wipe = [run](base::NodeId node) { return run->permit_wipe(node); },
                     .unanswered = [run] { return run->unanswered(); },
                     .coverage = {run, &run->coverage()}};
  };
}

std::string describe_checks(const Configuration& grid, const AgentKinds& kinds) {
  return ServiceRun(grid, kinds, 0).describe();
}

}  // namespace ovid::app
