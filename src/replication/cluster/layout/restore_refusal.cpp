#include "replication/cluster/layout/restore_refusal.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>

#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/key_levels.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/scripts.hpp"
#include "replication/cluster/layout/upgrade.hpp"

namespace ovid::cluster {
namespace {

/// Returns why plan_restore() must not be called.
base::Error planning_refusal(const Layout& layout, const RestoredShards& shards) {
  if (base::Error error = restore_refusal(layout, shards)) return error;
  for (const auto& [agent, own] : shards) {
    std::vector<SlotSet> slots(own.size());
    std::ranges::transform(own, slots.begin(), &RestoredShard::slots);
    if (const auto found = objections_to_restore(layout, agent, slots); !found.empty())
      return base::Error(found.front());
  }
  return {};
}

/// Returns why this code must not found a group of `next` from data of the version `saved`.
base::Error code_refusal(const Layout& next, const Reports& reports, const GroupPlan& plan,
                         AgentVersion saved, const std::optional<Kind>& kind) {
  if (!kind) return {};
  std::string why = version_refusal({Image{.version = saved}}, plan.agent, *kind);
  if (!why.empty()) return base::Error(": " + why);
  why = missing_route(next.spec, plan.agent, *kind);
  // Slots move only between shards of one version, so all of them must be able to follow a switch.
  for (const auto& [group, goal] : next.change->goals)
    if (why.empty() && saved < kind->version && goal.agent == plan.agent)
      why = founder_refusal(next, reports, plan.agent, goal.boxes, kind->version);
  return why.empty() ? base::Error() : base::Error(" cannot restore: " + why);
}

/// Remembers the results of code_refusal(), which are equal for most shards of a founder.
class FounderReview {
 public:
  FounderReview(const Layout& next, const Reports& reports, const FounderCode& code_of)
      : next_(next), reports_(reports), code_of_(code_of) {}

  const base::Error& refusal(BoxNumber box, const GroupPlan& plan, AgentVersion saved) {
    const auto [at, is_new] = known_.try_emplace({box, plan.agent, saved});
    if (is_new) at->second = code_refusal(next_, reports_, plan, saved, code_of_(box, plan.agent));
    return at->second;
  }

 private:
  const Layout& next_;
  const Reports& reports_;
  const FounderCode& code_of_;
  std::map<std::tuple<BoxNumber, std::string, AgentVersion>, base::Error> known_;
};

}  // namespace

base::Error restore_refusal(const Layout& layout, const RestoredShards& shards) {
  for (const auto& [agent, own] : shards)
    for (const RestoredShard& each : own)
      if (each.level > layout.level) return base::Error(data_too_new(each.level, layout.level));
  if (shards.size() < 2) return {};
  return level_objection("restoring several agents together", agent::kPauseLevel, layout.level);
}

base::Error restore_refusal(const Layout& layout, const Reports& reports,
                            const RestoredShards& shards) {
  if (base::Error error = planning_refusal(layout, shards)) return error;
  const Layout next = plan_restore(layout, shards);
  std::set<BoxNumber> needed;
  for (const auto& [group, goal] : next.change->goals)
    if (shards.contains(goal.agent)) needed.merge(goal.hosts());
  for (const auto& [agent, own] : shards)
    for (const RestoredShard& each : own) needed.insert(each.founder);
  for (const BoxNumber box : needed)
    if (!reports.contains(box))
      return base::Error("box " + layout.box_name(box) +
                         " is down; start it, with an empty directory if need be");
  return base::Error::unless_empty(script_objection(next, *next.change, reports));
}

base::Error founding_refusal(const Layout& layout, const Reports& reports,
                             const RestoredShards& shards, const FounderCode& code_of) {
  if (base::Error error = planning_refusal(layout, shards)) return error;
  const Layout next = plan_restore(layout, shards);
  FounderReview review(next, reports, code_of);
  for (const auto& [group, plan] : next.groups) {
    if (!plan.restored) continue;
    const RestoredShard& shard = shards.at(plan.agent).at(plan.shard - 1U);
    if (const base::Error& error = review.refusal(shard.founder, plan, shard.version))
      return base::Error("box " + layout.box_name(shard.founder) + error.text());
  }
  return {};
}

void spread_founders(const Layout& layout, const Reports& reports, RestoredShards& shards,
                     const FounderCode& code_of, const std::set<BoxNumber>& unreachable) {
  if (layout.level < agent::kSpreadRestoreLevel || planning_refusal(layout, shards)) return;
  const Layout next = plan_restore(layout, shards);
  FounderReview review(next, reports, code_of);
  for (const auto& group : next.groups) {
    const GroupPlan& plan = group.second;
    if (!plan.restored) continue;
    RestoredShard& shard = shards.at(plan.agent).at(plan.shard - 1U);
    std::vector<BoxNumber> boxes = plan.boxes;
    std::erase_if(boxes, [&](BoxNumber box) { return unreachable.contains(box); });
    if (boxes.empty()) continue;
    shard.founder = *std::ranges::max_element(
        boxes, {}, [&](BoxNumber box) { return !review.refusal(box, plan, shard.version); });
  }
}

}  // namespace ovid::cluster
