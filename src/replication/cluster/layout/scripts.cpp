#include "replication/cluster/layout/scripts.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "core/agent/scripting.hpp"

namespace ovid::cluster {
namespace {

std::optional<std::string> local_obstacle(const AgentSpec& agent, const Settings& box) {
  const Kind* const kind = box.find_kind(agent.type);
  if (kind == nullptr || kind->script_obstacle == nullptr) return std::nullopt;
  return kind->script_obstacle();
}

const std::string* reported_obstacle(const Reports& reports, BoxNumber box,
                                     const std::string& agent) {
  const auto report = reports.find(box);
  if (report == reports.end()) return nullptr;
  const auto found = report->second.script_obstacles.find(agent);
  return found == report->second.script_obstacles.end() ? nullptr : &found->second;
}

/// False if the agent refuses scripts, or if the change has yet to found it and may decide so.
bool needs_scripts(const Layout& layout, const Change& change, const std::string& agent) {
  const bool exists = std::ranges::any_of(change.goals, [&](const auto& goal) {
    return goal.second.agent == agent && layout.groups.contains(goal.first);
  });
  return layout.level < agent::kOptionalScriptsLevel ||
         (exists && !layout.scripts_off.contains(agent));
}

std::string hosting_refusal(const std::string& box, const std::string& agent,
                            const std::string& obstacle) {
  return fmt::format(
      "box {0} cannot host {1}: that store runs Lua scripts, but {2}; start the box with a build "
      "for which `ovid features` shows `scripts yes`, or leave it out of the `boxes` of {1}",
      box, agent, obstacle);
}

/// A box refuses its stored layout before it can learn that the store has left it. An empty
/// directory ends that, but only groups of three or more survive the loss of a replica.
std::string advice_after_move(const Layout& layout, BoxNumber box, const std::string& store) {
  for (const auto& [id, plan] : layout.groups)
    if (plan.agent != store && plan.is_durable() && plan.is_on(box) && plan.boxes.size() < 3)
      return " while it runs such a build. Do not empty its directory, which " +
             layout.group_name(id) + " needs";
  return " and then start it with an empty directory";
}

}  // namespace

std::map<std::string, std::string> script_obstacles(const Layout& layout, const Settings& box) {
  std::map<std::string, std::string> obstacles;
  for (const auto& [name, agent] : (layout.change ? layout.change->target : layout.spec).agents)
    if (const auto obstacle = local_obstacle(agent, box)) obstacles[name] = *obstacle;
  return obstacles;
}

void decide_scripts(Layout& layout, const std::string& agent, const Reports& reports) {
  layout.scripts_off.erase(agent);
  if (layout.level < agent::kOptionalScriptsLevel) return;
  for (const auto& [id, plan] : layout.groups)
    for (const BoxNumber box : plan.boxes)
      if (plan.agent == agent && reported_obstacle(reports, box, agent) != nullptr)
        layout.scripts_off.insert(agent);
}

std::string script_objection(const Layout& layout, const Change& change, const Reports& reports) {
  for (const auto& [id, goal] : change.goals)
    for (const BoxNumber box : goal.boxes)
      if (const std::string* obstacle = reported_obstacle(reports, box, goal.agent);
          obstacle != nullptr && needs_scripts(layout, change, goal.agent))
        return hosting_refusal(reports.at(box).box, goal.agent, *obstacle);
  return {};
}

void require_scripts(const Layout& layout, const Settings& box) {
  const auto self = layout.spec.boxes.find(box.box);
  if (self == layout.spec.boxes.end()) return;
  for (const auto& [id, plan] : layout.groups) {
    // The box that uploads a restore only passes the data on, and has left before a call arrives.
    const bool executes =
        plan.restored ? std::ranges::count(plan.boxes, self->second) > 0 : plan.is_on(self->second);
    if (!executes || plan.agent == kController || layout.scripts_off.contains(plan.agent)) continue;
    if (const auto obstacle = local_obstacle(layout.spec.agents.at(plan.agent), box))
      throw agent::ScriptsUnavailable(hosting_refusal(box.box, plan.agent, *obstacle) +
                                      " with `ovid apply`" +
                                      advice_after_move(layout, self->second, plan.agent));
  }
}

}  // namespace ovid::cluster
