#include "replication/cluster/layout/layout.hpp"

#include <algorithm>
#include <utility>

namespace ovid::cluster {

SlotSet without(SlotSet slots, const SlotSet& removed) {
  for (const agent::SlotRange cut : removed)
    for (const agent::SlotRange each : std::exchange(slots, {})) {
      if (each.first < cut.first) slots.push_back({each.first, std::min(each.end, cut.first)});
      if (each.end > cut.end) slots.push_back({std::max(each.first, cut.end), each.end});
    }
  return slots;
}

SlotSet with(SlotSet slots, agent::SlotRange added) {
  slots.push_back(added);
  return without(SlotSet(1), without(SlotSet(1), slots));
}

bool covers(const SlotSet& slots, agent::SlotRange range) {
  return without({range}, slots).empty();
}

bool overlap(agent::SlotRange one, agent::SlotRange other) {
  return one.first < other.end && other.first < one.end;
}

std::size_t count_of(const SlotSet& slots) {
  std::size_t count = 0;
  for (const agent::SlotRange each : slots) count += std::size_t{each.end} - each.first;
  return count;
}

void GroupPlan::fence(Version version) {
  fenced = true;
  resharded = version;
}

bool GroupPlan::is_on(BoxNumber box) const {
  return leaving.contains(box) || std::ranges::count(boxes, box) > 0;
}

std::set<BoxNumber> GroupPlan::hosts() const {
  std::set<BoxNumber> all = leaving;
  all.insert(boxes.begin(), boxes.end());
  return all;
}

GroupId Layout::controller() const {
  return owner(kController, {}).group;
}

Assignment Layout::owner(std::string_view agent, agent::SlotRange slots) const {
  for (const auto& [id, plan] : groups) {
    if (plan.agent != agent || plan.restored) continue;
    for (const agent::SlotRange owned : plan.slots) {
      if (!owned.contains(slots.first)) continue;
      slots.end = std::min(slots.end, owned.end);
      const bool in_transit = move && move->from == id && overlap(move->slots, slots);
      return {id, slots, in_transit || plan.fenced || is_restoring(agent)};
    }
  }
  return {};
}

std::optional<AgentVersion> Layout::max_version(const std::string& agent) const {
  std::optional<AgentVersion> lowest;
  for (const Spec* each : {&spec, change ? &change->target : &spec})
    if (const auto found = each->max_versions.find(agent); found != each->max_versions.end())
      lowest = std::min(found->second, lowest.value_or(found->second));
  return lowest;
}

bool Layout::is_restoring(std::string_view agent) const {
  return change && std::ranges::any_of(groups, [&](const auto& each) {
           const GroupPlan& plan = each.second;
           return plan.agent == agent && (plan.restored || change->resumes.contains(plan.agent));
         });
}

std::string Layout::group_name(GroupId group) const {
  const GroupPlan& plan = groups.at(group);
  const bool is_whole = plan.shard == 1 && covers(plan.slots, {});
  return plan.agent + (is_whole ? "" : "/shard" + std::to_string(plan.shard)) +
         (plan.restored ? " (being restored)" : "");
}

std::string Layout::box_name(BoxNumber box) const {
  for (const auto& [name, number] : spec.boxes)
    if (number == box) return name;
  return "#" + std::to_string(box);
}

}  // namespace ovid::cluster
