#include "verify/sim/service/run.hpp"

#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/check/settle.hpp"
#include "core/agent/caveats.hpp"
#include "core/agent/forwarding.hpp"
#include "core/base/shown.hpp"
#include "ovid/agent/explore.hpp"
#include "ovid/agent/liveness.hpp"
#include "replication/config/registry.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/judged.hpp"

namespace ovid::service_sim {
namespace {

box::Scripted::NextLine each_of(std::vector<std::string> all) {
  if (all.empty()) return nullptr;
  return [lines = std::move(all), next = std::size_t{0}]() mutable {
    return next < lines.size() ? std::optional(lines[next++]) : std::nullopt;
  };
}

class StateCounter final : public agent::Agent {
 public:
  StateCounter(std::unique_ptr<agent::Agent> agent, sim::Coverage& coverage)
      : agent_(std::move(agent)), coverage_(coverage) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override {
    Counting counting(effects, coverage_);
    agent_->step(event, counting);
  }

 private:
  struct Counting final : box::Forwarding {
    Counting(agent::Effects& to, sim::Coverage& into) : Forwarding(to), coverage(into) {}
    void count_state(std::string_view name) override { ++coverage.states[std::string(name)]; }
    sim::Coverage& coverage;
  };

  const std::unique_ptr<agent::Agent> agent_;
  sim::Coverage& coverage_;
};

/// Empty if these invariants have no liveness properties.
std::string liveness_names(const agent::Promises& invariants) {
  const auto* liveness = dynamic_cast<const agent::Liveness*>(&invariants);
  return liveness ? liveness->liveness_names() : "";
}

std::string title_of(config::PhysicalId id, const config::AgentPlan& plan) {
  return plan.name.empty() ? fmt::format("{} {}", plan.type, id.value) : plan.name;
}

}  // namespace

app::RandomBelow generator_of(std::uint64_t seed) {
  return [random = std::make_shared<sim::SeededRandom>(seed)](std::uint64_t bound) {
    return random->below(bound);
  };
}

Run::Run(config::Configuration configuration, std::shared_ptr<const app::AgentKinds> all_kinds,
         std::uint64_t of)
    : grid(std::move(configuration)), kinds(std::move(all_kinds)), seed(of) {
  for (const auto& [id, plan] : grid.agents)
    if (const app::AgentKind& kind = kind_of(id); kind.promises && !invariants_of(id))
      invariants_[plan.type] = kind.promises(grid);
}

sim::Cast Run::cast_of(const std::shared_ptr<Run>& run) {
  return {.make_agents = [run](const sim::Birth& birth) { return run->make_box(birth); },
          .judge = [run] { return run->finish(); },
          .restless = run->restless(),
          .calm =
              [run] {
                for (const auto& [type, invariants] : run->invariants_) invariants->calm();
              },
          .permit_wipe = [run](base::NodeId box) { return run->permit_wipe(box); },
          .unanswered =
              [run] {
                const auto what = run->pending();
                return what ? what : run->unmet_liveness();
              },
          .coverage = {run, &run->coverage}};
}

const app::AgentKind& Run::kind_of(config::PhysicalId agent) const {
  return app::kind_of(*kinds, grid.agents.at(agent));
}

app::WorkloadContext Run::context_of(config::PhysicalId agent, int incarnation) const {
  const std::uint64_t salt =
      std::uint64_t{agent.value} << 48 | static_cast<std::uint64_t>(incarnation) << 32;
  return {grid, agent, generator_of(seed ^ salt),
          [agent, incarnation, count = std::make_shared<int>()] {
            return fmt::format("{}.{}.{}", agent.value, incarnation, ++*count);
          }};
}

app::TerminalWorkload Run::terminal_workload(config::PhysicalId agent, int incarnation) const {
  const config::Attributes& attributes = grid.agents.at(agent).attributes;
  if (attributes.has("script")) return {each_of(attributes.texts("script"))};
  const app::WorkloadContext context = context_of(agent, incarnation);
  const app::AgentKind& kind = kind_of(agent);
  return kind.workload ? kind.workload(context) : app::TerminalWorkload{context.unique};
}

std::shared_ptr<agent::Promises> Run::invariants_of(config::PhysicalId agent) const {
  const auto found = invariants_.find(grid.agents.at(agent).type);
  return found == invariants_.end() ? nullptr : found->second;
}

std::unique_ptr<agent::Agent> Run::instrument(std::unique_ptr<agent::Agent> agent,
                                              config::PhysicalId id, int incarnation,
                                              sim::Control& control) {
  if (const auto invariants = invariants_of(id))
    agent = std::make_unique<box::Judged>(std::move(agent), id, invariants);
  if (!kind_of(id).talks_to_person) return agent;
  app::TerminalWorkload workload = terminal_workload(id, incarnation);
  terminal_clients_[id] = {workload.awaits_replies, &coverage.operations};
  return std::make_unique<box::Scripted>(std::move(agent), std::move(workload.next), kThinkTimeMax,
                                         &control, each_of(std::move(workload.final_lines)),
                                         &terminal_clients_[id]);
}

std::unique_ptr<agent::Agent> Run::count_states(std::unique_ptr<agent::Agent> agent) {
  return std::make_unique<StateCounter>(std::move(agent), coverage);
}

bool Run::restless() const {
  for (const auto& [id, plan] : grid.agents)
    if (kind_of(id).restless) return true;
  return false;
}

std::optional<std::string> Run::pending() const {
  for (const auto& [id, client] : terminal_clients_)
    if (client.awaits_replies && !client.finished && is_deployed(id))
      return fmt::format("{} got no reply to \"{}\"", title_of(id, grid.agents.at(id)),
                         base::shown(client.last_line));
  return std::nullopt;
}

std::optional<std::string> Run::unmet_liveness() {
  for (const auto& [type, invariants] : invariants_) {
    auto* liveness = dynamic_cast<agent::Liveness*>(invariants.get());
    if (!liveness || live_.contains(type)) continue;
    auto what = liveness->eventually();
    if (what && !defers_liveness(type)) return what;
    (what ? deferred_ : live_).insert(type);
  }
  return std::nullopt;
}

std::optional<std::string> Run::finish() {
  for (const auto& [type, invariants] : invariants_) {
    if (deferred_.contains(type) && live_.insert(type).second) {
      const auto unmet = dynamic_cast<agent::Liveness&>(*invariants).eventually();
      if (unmet && defers_liveness(type)) return *unmet + ", long after the faults had stopped";
      if (unmet)
        coverage.skipped[fmt::format("where {}: {}", entities::kUnjudgedWork,
                                     liveness_names(*invariants))] = 1;
    }
    if (const std::string names = liveness_names(*invariants);
        !names.empty() && !live_.contains(type))
      coverage.skipped[kUnhealedFault + names] = 1;
    invariants->finish();
    if (const auto* caveats = dynamic_cast<const agent::Caveats*>(invariants.get()))
      for (const base::Finding& each : caveats->warnings) coverage.warnings[each] = 1;
    if (const auto& what = invariants->violation()) return what;
  }
  return std::nullopt;
}

std::string Run::builtin_check(config::PhysicalId agent) const {
  const bool awaits = kind_of(agent).talks_to_person && terminal_workload(agent, 1).awaits_replies;
  return awaits ? "every request is answered" : "";
}

std::string Run::describe() const {
  std::map<std::string, std::vector<std::string>> agents;  // by what is said of them
  for (const auto& [id, plan] : grid.agents) {
    std::set<std::string> checks{builtin_check(id)};
    for (const auto& [type, invariants] : invariants_) {
      if (type != plan.type && !invariants->covers_agent(id.value)) continue;
      if (!grid.is_service() && dynamic_cast<const agent::Inspector*>(invariants.get())) continue;
      checks.insert(invariants->invariant_names());
      if (const std::string names = liveness_names(*invariants); !names.empty())
        checks.insert("eventually " + names);
    }
    checks.erase("");
    const std::string title = title_of(id, plan);
    for (const std::string& check : checks) agents["checked: " + check].push_back(title);
    if (checks.empty()) agents["not checked: agents without invariants"].push_back(title);
  }
  std::string lines = "checked: links, durability and the agent contract (all boxes)\n";
  for (const auto& [what, names] : agents)
    lines += fmt::format("{} ({})\n", what, fmt::join(names, ", "));
  return lines;
}

}  // namespace ovid::service_sim
