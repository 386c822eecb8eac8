#include "replication/cluster/layout/restore_refusal.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/scripts.hpp"
#include "replication/cluster/layout/upgrade.hpp"

namespace ovid::cluster {
namespace {

/// Why this code must not start the agent from the images. `next` is the layout of the restore.
std::string code_refusal(const Layout& layout, const Layout& next, const Reports& reports,
                         const AgentImages::value_type& data, const Kind& kind) {
  const std::string& agent = data.first;
  if (std::string why = version_refusal(data.second, agent, kind); !why.empty()) return ": " + why;
  std::string why = missing_route(layout.spec, agent, kind);
  const bool would_switch = std::ranges::any_of(
      data.second, [&](const Image& each) { return each.version < kind.version; });
  for (const auto& [group, goal] : next.change->goals)
    if (why.empty() && would_switch && goal.agent == agent)
      why = founder_refusal(layout, reports, agent, goal.boxes, kind.version);
  return why.empty() ? "" : " cannot restore: " + why;
}

}  // namespace

std::string restore_refusal(const Layout& layout, const AgentImages& data) {
  for (const auto& [agent, images] : data)
    for (const Image& each : images)
      if (each.level > layout.level) return data_too_new(each.level, layout.level);
  if (data.size() < 2 || layout.level >= agent::kPauseLevel) return {};
  return fmt::format(
      "restoring several agents together needs level {}, but the grid is at level {}; run "
      "`ovid upgrade` first",
      agent::kPauseLevel, layout.level);
}

std::string restore_refusal(const Layout& layout, const Reports& reports, const AgentImages& data,
                            BoxNumber founder, const FounderCode& code_of) {
  if (std::string why = restore_refusal(layout, data); !why.empty()) return why;
  for (const auto& [agent, images] : data) {
    std::vector<SlotSet> slots(images.size());
    std::ranges::transform(images, slots.begin(), &Image::slots);
    if (const auto found = objections_to_restore(layout, agent, slots); !found.empty())
      return found.front();
  }
  const Layout next = begin_restore(layout, data, {{founder, 0}}, true, 0);
  for (const auto& [group, goal] : next.change->goals)
    for (const BoxNumber box : goal.boxes)
      if (data.contains(goal.agent) && !reports.contains(box))
        return "box " + layout.box_name(box) +
               " is down; start it, with an empty directory if need be";
  for (const auto& each : data) {
    const Kind* kind = code_of(each.first);
    const std::string why = kind ? code_refusal(layout, next, reports, each, *kind) : "";
    if (!why.empty()) return "box " + layout.box_name(founder) + why;
  }
  return script_objection(next, *next.change, reports);
}

}  // namespace ovid::cluster
