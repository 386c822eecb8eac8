#include "harness/checkers.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "config/registry.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::app {

RandomBelow generator_of(std::uint64_t seed) {
  return [random = std::make_shared<sim::SeededRandom>(seed)](std::uint64_t bound) {
    return random->below(bound);
  };
}

std::function<std::optional<std::string>()> each_of(std::vector<std::string> lines) {
  return [lines = std::move(lines), next = std::size_t{0}]() mutable {
    return next < lines.size() ? std::optional(lines[next++]) : std::nullopt;
  };
}

WorkloadContext workload_context(const config::Configuration& grid, config::PhysicalId agent,
                                 int incarnation, std::uint64_t seed) {
  const std::uint64_t salt =
      std::uint64_t{agent.value} << 48 | static_cast<std::uint64_t>(incarnation) << 32;
  return {grid, agent, generator_of(seed ^ salt),
          [agent, incarnation, count = std::make_shared<int>()] {
            return fmt::format("{}.{}.{}", agent.value, incarnation, ++*count);
          }};
}

TerminalWorkload typed_lines(const AgentKind& kind, const WorkloadContext& context) {
  const config::Attributes& attributes = context.grid.agents.at(context.agent).attributes;
  if (attributes.has("script")) return {each_of(attributes.texts("script"))};
  return kind.workload ? kind.workload(context) : TerminalWorkload{context.unique};
}

void KindCheckers::add(const config::Configuration& grid, const AgentKinds& kinds) {
  for (const auto& [id, plan] : grid.agents)
    if (const AgentKind& kind = kind_of(kinds, plan); kind.promises && !of(plan.type))
      by_type_[plan.type] = kind.promises(grid);
}

std::shared_ptr<agent::Promises> KindCheckers::of(const std::string& type) const {
  const auto found = by_type_.find(type);
  return found == by_type_.end() ? nullptr : found->second;
}

bool KindCheckers::tolerate_wipe(std::uint16_t agent, const std::set<std::uint16_t>& wiped) const {
  return std::ranges::any_of(
      by_type_, [&](const auto& each) { return each.second->tolerates_wipe(agent, wiped); });
}

void KindCheckers::calm() const {
  for (const auto& [type, checker] : by_type_) checker->calm();
}

std::optional<std::string> KindCheckers::finish() const {
  for (const auto& [type, checker] : by_type_) {
    checker->finish();
    if (const auto& what = checker->violation()) return what;
  }
  return std::nullopt;
}

std::string KindCheckers::describe(
    const config::Configuration& grid,
    const std::function<std::string(config::PhysicalId)>& own_check) const {
  std::map<std::string, std::vector<std::string>> agents;  // by what is said of them
  for (const auto& [id, plan] : grid.agents) {
    const std::string name =
        grid.is_service() ? plan.name : fmt::format("{} {}", plan.type, id.value);
    std::set<std::string> checks{own_check(id)};
    for (const auto& [type, checker] : by_type_)
      if (type == plan.type || checker->covers_agent(id.value))
        checks.insert(checker->invariant_names());
    checks.erase("");
    for (const std::string& check : checks) agents["checked: " + check].push_back(name);
    if (checks.empty()) agents["not checked: agents without invariants"].push_back(name);
  }
  std::string lines = "checked: links, durability and the agent contract (all boxes)\n";
  for (const auto& [what, names] : agents)
    lines += fmt::format("{} ({})\n", what, fmt::join(names, ", "));
  return lines;
}

}  // namespace ovid::app
