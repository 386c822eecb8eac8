#include "replication/cluster/layout/restore_plan.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/fence.hpp"
#include "replication/cluster/layout/planner.hpp"

namespace ovid::cluster {
namespace {

/// Returns the goal that gets the most slots of a shard which is to be merged.
const GroupPlan& main_recipient(const GroupPlans& goals, const GroupPlan& merged) {
  const auto distance = [&](const auto& goal) {
    return std::pair(goal.second.agent != merged.agent,
                     count_of(without(merged.slots, goal.second.slots)));
  };
  return std::ranges::min_element(goals, {}, distance)->second;
}

}  // namespace

RestoredShards shards_of(const AgentImages& data, BoxNumber founder) {
  RestoredShards all;
  for (const auto& [agent, images] : data) {
    std::vector<RestoredShard>& shards = all[agent];
    for (const Image& image : images)
      shards.push_back({image.slots, image.level, image.version, founder});
  }
  return all;
}

Layout plan_restore(Layout layout, const RestoredShards& shards) {
  const bool pauses = shards.size() > 1;
  base::check(!pauses || layout.level >= agent::kPauseLevel,
              "every box knows how to pause a group");
  const auto is_replaced = [&](const auto& group) { return shards.contains(group.second.agent); };
  // An application may repeat what it did after its backup, so an operator resumes it.
  const auto stays_paused = [&](const std::string& agent) {
    return layout.spec.agents.at(agent).logging == Logging::Keyed;
  };
  GroupPlans restored;
  for (const auto& [agent, own] : shards) {
    std::uint16_t number = 0;
    for (const RestoredShard& shard : own)
      restored[++layout.last_group] = {.agent = agent,
                                       .shard = ++number,
                                       .logging = layout.spec.agents.at(agent).logging,
                                       .slots = shard.slots,
                                       .created = layout.version + 1,
                                       .restored = true,
                                       .paused = pauses || stays_paused(agent)};
  }
  Layout replaced = layout;
  std::erase_if(replaced.groups, is_replaced);
  replaced.groups.insert(restored.begin(), restored.end());
  Change change = plan_change(replaced, layout.spec);
  // Other agents stay as they are: they may be waiting for a restore themselves.
  std::erase_if(change.goals, [&](const auto& goal) { return !is_replaced(goal); });
  std::erase_if(change.placing, [&](GroupId id) { return !change.goals.contains(id); });
  change.has_file = false;
  for (const auto& [agent, own] : shards) {
    fence_agent(layout, agent, layout.version + 1);
    if (pauses && !stays_paused(agent)) change.resumes.insert(agent);
  }
  for (auto& [id, plan] : restored) {
    // A shard that is to be merged is replicated too, because it serves until then.
    plan.boxes = change.goals.contains(id) ? change.goals.at(id).boxes
                                           : main_recipient(change.goals, plan).boxes;
    change.placing.insert(id);
  }
  for (const auto& group : layout.groups)
    if (!is_replaced(group)) change.goals.insert(group);
  layout.groups.merge(restored);
  return begin_change(std::move(layout), std::move(change), 0);
}

Layout begin_restore(const Layout& layout, const Reports& reports, const RestoredShards& shards,
                     bool delete_data, std::uint64_t token) {
  Layout next = plan_restore(layout, shards);
  next.token = token;
  next.change->delete_data = delete_data;
  for (auto& [id, plan] : next.groups) {
    if (!plan.restored) continue;
    const BoxNumber founder = shards.at(plan.agent).at(plan.shard - 1U).founder;
    plan.founders = {{founder, reports.at(founder).stamp.store}};
    plan.leaving = {founder};
  }
  return next;
}

}  // namespace ovid::cluster
