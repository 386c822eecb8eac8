#include "replication/cluster/layout/controller.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/failure_domains.hpp"
#include "replication/cluster/layout/fence.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/scripts.hpp"
#include "replication/cluster/layout/upgrade.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kMoveSlotsMax = 2048;
constexpr Version kImportLagMax = 4;  // layout versions, which also number the moves
/// Above any version that a lost controller may have decided without telling a surviving box.
constexpr Version kRebuiltVersionGap = 1000;

/// The status of the group, if its voters are final under this layout. Any replica can tell, so the
/// controller need not reach the leader.
const ReplicaStatus* settled_status(const Layout& layout, const Reports& reports, GroupId group) {
  const ReplicaStatus* status = most_advanced(reports, group);
  return status && status->settled && status->configured == layout.version ? status : nullptr;
}

std::string awaited_box(const Layout& layout, const Reports& reports) {
  std::set<BoxNumber> needed;
  for (const std::string& name : layout.change->added_boxes)
    needed.insert(layout.spec.boxes.at(name));
  for (const auto& [id, goal] : layout.change->goals)
    if (!layout.groups.contains(id)) needed.merge(goal.hosts());
  for (const BoxNumber box : needed) {
    if (reports.contains(box)) continue;
    const std::string name = layout.box_name(box);
    const std::string why = exit_reason(layout, reports, name);
    return "waiting for box " + name + " to start" + (why.empty() ? "" : ": " + why);
  }
  for (const auto& [box, report] : reports)
    if (!report.objection.empty()) return "waiting: " + report.objection;
  for (const auto& [box, report] : reports)
    if (report.version < layout.version)
      return "waiting for box " + report.box + " to accept the file";
  return awaited_fence(layout, reports);
}

/// Returns the leader of a new shard, if the leader of another shard has better workers.
std::optional<BoxNumber> leader_without_workers(const Layout& layout, const Reports& reports,
                                                GroupId shard) {
  const auto workers_of = [&](GroupId group) {
    const auto leader = leader_of(reports, group);
    return leader ? status_of(reports, *leader, group)->code.worker : WorkerState::Unavailable;
  };
  for (const auto& [id, plan] : layout.groups)
    if (plan.agent == layout.groups.at(shard).agent && workers_of(id) < workers_of(shard))
      return leader_of(reports, shard);
  return std::nullopt;
}

std::string awaited_replicas(const Layout& layout, const Reports& reports) {
  for (const GroupId id : layout.change->placing) {
    const std::vector<BoxNumber>& boxes = layout.groups.at(id).boxes;
    const ReplicaStatus* status = settled_status(layout, reports, id);
    if (status && std::ranges::is_permutation(boxes, boxes_of(status->voters))) {
      if (!layout.groups.at(id).slots.empty()) continue;
      if (const auto leader = leader_without_workers(layout, reports, id))
        return fmt::format("waiting for the workers of {} on box {} to start",
                           layout.group_name(id), layout.box_name(*leader));
      // Otherwise a new shard would drop the first messages of the keys that it gets.
      if (status->connected) continue;
      return "waiting for " + layout.group_name(id) + " to connect to its routes";
    }
    std::string text = "moving the replicas of " + layout.group_name(id);
    for (const BoxNumber box : boxes)
      if (!reports.contains(box)) text += "; box " + layout.box_name(box) + " is down";
    if (status && !can_any_lead(reports, id, boxes, status->code.logged))
      text += fmt::format("; none of its new boxes has version {}", status->code.logged);
    if (status && await_workers(reports, id, boxes, status->code.logged))
      text += "; none of its new boxes has started its workers";
    return text;
  }
  return {};
}

/// An agent that ran before its sessions have begun would lose the messages of its first timers.
std::string awaited_sessions(const Layout& layout, const Reports& reports) {
  // The others would wait for a lost group for ever.
  for (const auto& [id, plan] : layout.groups)
    if (layout.change->resumes.contains(plan.agent) && is_lost(layout, reports, id)) return {};
  for (const auto& [id, plan] : layout.groups) {
    if (!layout.change->resumes.contains(plan.agent)) continue;
    const ReplicaStatus* status = settled_status(layout, reports, id);
    if (status && status->connected) continue;
    return "waiting for " + layout.group_name(id) + " to connect to its routes" +
           (has_majority(layout, reports, id) ? "" : "; " + majority_remedy(reports, id));
  }
  return {};
}

/// Whether the agent has a route to one whose emptied shard is about to be deleted.
bool sends_to_emptied_shard(const Layout& layout, const std::string& agent) {
  if (agent == kController) return false;
  std::set<std::string> receivers;
  for (const auto& [route, targets] : layout.spec.agents.at(agent).routes)
    for (const RouteTarget& target : targets) receivers.insert(target.agent);
  return !receivers.empty() && std::ranges::any_of(layout.groups, [&](const auto& each) {
    return each.second.fenced && each.second.slots.empty() && receivers.contains(each.second.agent);
  });
}

/// Messages outlive an outage of their shard. They are given up only with the data of their agent.
std::string awaited_messages(const Layout& layout, const Reports& reports) {
  for (const auto& [id, plan] : layout.groups) {
    const bool hands_over = layout.handover && layout.handover->from == id;
    // A sender that lags behind the layout still addresses the emptied shard.
    const bool redirects = sends_to_emptied_shard(layout, plan.agent);
    if (!plan.fenced && !hands_over && !redirects) continue;
    if (has_flushed(layout, reports, id) || is_lost(layout, reports, id)) continue;
    const ReplicaStatus* status = most_advanced(reports, id);
    if (status && (status->leads || status->follows))
      return "waiting for " + layout.group_name(id) + " to deliver its messages";
    if (plan.is_durable() && (hands_over || (plan.fenced && plan.slots.empty())))
      return "waiting for a majority of " + layout.group_name(id) +
             ", which may have undelivered messages; start its boxes, with empty directories if "
             "their data is gone";
  }
  return {};
}

/// A departing group that is not fenced yet; 0 if there is none.
GroupId still_serving(const Layout& layout) {
  for (const auto& [id, plan] : layout.groups)
    if (layout.is_departing(id) && !plan.fenced) return id;
  return 0;
}

std::string awaited_retirement(const Layout& layout, const Reports& reports) {
  const GroupId group = still_serving(layout);
  // A departing group keeps its relay until it is fenced.
  for (const auto& [box, report] : reports)
    if (group == 0 && !layout.change->target.boxes.contains(report.box) && !report.claims.empty())
      return fmt::format("waiting for the running tasks of box {} before it is removed",
                         report.box);
  if (group == 0) return awaited_messages(layout, reports);
  for (const auto& [box, report] : reports)
    if (report.drained < layout.version)
      return fmt::format("waiting for the open calls of box {} before {} is removed", report.box,
                         layout.group_name(group));
  return {};
}

/// For the agent whose slots move next.
std::string awaited_switch(const Layout& layout, const Reports& reports) {
  for (const auto& [id, goal] : layout.change->goals)
    if (!without(goal.slots, layout.groups.at(id).slots).empty())
      return awaited_version(layout, reports, goal.agent);
  return {};
}

/// Whether a working follower has yet to apply imports. Its box may know the layout all the same,
/// over another link than the leader's.
bool lags_in_imports(const Reports& reports, BoxNumber box, GroupId group) {
  const ReplicaStatus* own = status_of(reports, box, group);
  return own && own->epoch > 0 && own->follows && own->cause == Cause::None &&
         own->code.deferred == 0 && reports.at(box).disk == DiskHealth::Healthy &&
         own->votes(box) && own->imported + kImportLagMax < most_advanced(reports, group)->imported;
}

/// Moves at the pace of a near majority would flood the link to a distant replica, and delay the
/// calls that share it. `version` is that of the last committed layout.
std::string awaited_hosts(const Layout& layout, const Reports& reports, Version version) {
  for (const auto& [id, goal] : layout.change->goals) {
    if (without(goal.slots, layout.groups.at(id).slots).empty()) continue;
    for (const BoxNumber box : goal.boxes)
      if (reports.contains(box) &&
          (reports.at(box).version + 1 < version || lags_in_imports(reports, box, id)))
        return "waiting for box " + layout.box_name(box) + " to catch up with the moves";
  }
  return {};
}

std::string awaited_slots(const Layout& layout, const Reports& reports) {
  if (!layout.move) {
    std::string text = awaited_messages(layout, reports);
    if (text.empty()) text = awaited_hosts(layout, reports, layout.version);
    return text.empty() ? awaited_switch(layout, reports) : text;
  }
  const ReplicaStatus* target = most_advanced(reports, layout.move->to);
  if (target && target->imported == layout.move->id) return {};
  if (std::string text = awaited_switch(layout, reports); !text.empty()) return text;
  for (const GroupId group : {layout.move->from, layout.move->to}) {
    if (const ReplicaStatus* status = most_advanced(reports, group);
        !status || (!status->leads && !status->follows && !leader_of(reports, group)))
      return "waiting for a majority of " + layout.group_name(group) + "; " +
             majority_remedy(reports, group);
    const auto box = leader_of(reports, group);
    const ReplicaStatus* leader = box ? status_of(reports, *box, group) : nullptr;
    if (leader && leader->cause != Cause::None)
      return fmt::format("{} {}; `ovid apply --abort` ends the change", layout.group_name(group),
                         leader->problem);
  }
  std::size_t left = 0;
  for (const auto& [id, goal] : layout.change->goals)
    left += count_of(without(goal.slots, layout.groups.at(id).slots));
  return fmt::format("moving slots from {} to {}; {} left", layout.group_name(layout.move->from),
                     layout.group_name(layout.move->to), left);
}

/// Empty if the next step can be taken.
std::string awaited(const Layout& layout, const Reports& reports) {
  if (layout.is_upgrading()) return awaited_pledge(layout, reports);
  switch (layout.change->stage) {
    case Stage::AdmitBoxes:
      if (std::string text = awaited_box(layout, reports); !text.empty()) return text;
      return awaited_messages(layout, reports);
    case Stage::MoveReplicas:
      return awaited_replicas(layout, reports);
    case Stage::Resume:
      return awaited_sessions(layout, reports);
    case Stage::MoveSlots:
      return awaited_slots(layout, reports);
    case Stage::Retire:
      return awaited_retirement(layout, reports);
    case Stage::Abort:
      for (const auto& [id, plan] : layout.groups)
        if (plan.boxes.empty() && !settled_status(layout, reports, id) &&
            most_advanced(reports, id) && !is_lost(layout, reports, id))
          return "aborting; waiting for a majority of " + layout.group_name(id) + "; " +
                 majority_remedy(reports, id);
      return awaited_messages(layout, reports);
  }
  return {};
}

/// The agents that keep their groups. Those of the other agents of the target are replaced.
std::set<std::string> continued_agents(const Layout& layout) {
  std::set<std::string> continued;
  for (const auto& [id, goal] : layout.change->goals)
    if (layout.groups.contains(id)) continued.insert(goal.agent);
  return continued;
}

/// False if the groups that start_placing() deletes are all fenced already.
bool fence_replaced(Layout& layout) {
  const std::set<std::string> continued = continued_agents(layout);
  bool has_fenced = false;
  for (auto& [id, plan] : layout.groups) {
    if (plan.fenced || continued.contains(plan.agent) ||
        !layout.change->target.agents.contains(plan.agent))
      continue;
    plan.fence(layout.version);
    has_fenced = true;
  }
  return has_fenced;
}

/// The boxes that the change removes keep their hosts and zones until it ends.
void adopt_domains(Spec& spec, const Spec& target) {
  for (const auto& [box, host] : target.hosts) spec.hosts[box] = host;
  for (const auto& [box, number] : target.boxes) spec.zones.erase(box);
  spec.zones.insert(target.zones.begin(), target.zones.end());
  spec.leader_zones = target.leader_zones;
}

/// Gives each group the boxes of its goal or, in a rebalancing, the next ones on the way there.
void assign_boxes(Layout& layout, const Reports& reports) {
  const FailureDomains domains(layout.spec);
  for (const auto& [id, goal] : layout.change->goals) {
    GroupPlan& plan = layout.groups.at(id);
    plan.leaving = plan.hosts();
    plan.boxes =
        layout.change->rebalances ? domains.step_towards(goal, plan.boxes, reports) : goal.boxes;
    for (const BoxNumber box : plan.boxes) plan.leaving.erase(box);
  }
}

/// Begins the next round of a rebalancing, whose voters have settled. Returns false if none is
/// left.
bool continue_placing(Layout& layout, const Reports& reports) {
  const Change& change = *layout.change;
  const auto has_arrived = [&](GroupId id) {
    return layout.groups.at(id).boxes == change.goals.at(id).boxes;
  };
  if (!change.rebalances || std::ranges::all_of(change.placing, has_arrived)) return false;
  for (const GroupId id : change.placing) layout.groups.at(id).leaving.clear();
  assign_boxes(layout, reports);
  return true;
}

void start_placing(Layout& layout, const Reports& reports) {
  const Change& change = *layout.change;
  const std::set<std::string> continued = continued_agents(layout);
  std::erase_if(layout.groups, [&](const auto& group) {
    return change.target.agents.contains(group.second.agent) &&
           !continued.contains(group.second.agent);
  });
  for (const auto& [id, goal] : change.goals) {
    const auto [at, is_new] = layout.groups.emplace(id, goal);
    GroupPlan& plan = at->second;
    if (is_new) {
      found_group(plan, layout.version, reports);
      if (continued.contains(goal.agent)) plan.slots.clear();
    }
  }
  adopt_domains(layout.spec, change.target);
  assign_boxes(layout, reports);
  for (const auto& [name, agent] : change.target.agents) {
    layout.spec.agents[name] = agent;
    if (!continued.contains(name)) decide_scripts(layout, name, reports);
  }
  layout.spec.max_versions = change.target.max_versions;
  layout.change->stage = Stage::MoveReplicas;
}

void finish_placing(Layout& layout) {
  const std::set<GroupId>& placing = layout.change->placing;
  std::set<std::string> restored;
  for (const GroupId id : placing) {
    GroupPlan& plan = layout.groups.at(id);
    plan.leaving.clear();
    if (!std::exchange(plan.restored, false)) continue;
    plan.founders.clear();
    restored.insert(plan.agent);
  }
  std::erase_if(layout.groups, [&](const auto& group) {
    return restored.contains(group.second.agent) && !placing.contains(group.first);
  });
  layout.change->placing.clear();
  // From here on the routers know which shards may redirect a call; see GroupPlan::resharded.
  for (auto& [id, plan] : layout.groups) {
    const bool keeps_slots = layout.is_departing(id)
                                 ? !layout.change->target.agents.contains(plan.agent)
                                 : layout.change->goals.at(id).slots == plan.slots;
    if (!keeps_slots) plan.resharded = layout.version;
  }
}

void resume_agents(Layout& layout) {
  for (auto& [id, plan] : layout.groups)
    if (layout.change->resumes.contains(plan.agent)) plan.paused = false;
  layout.change->resumes.clear();
}

/// Switches the owner of the slots that have been copied, and fences the next ones.
void move_slots(Layout& layout, const Reports& reports, std::size_t move_bytes) {
  layout.handover.reset();
  if (const auto done = std::exchange(layout.move, std::nullopt)) {
    GroupPlan& from = layout.groups.at(done->from);
    GroupPlan& to = layout.groups.at(done->to);
    base::check(covers(from.slots, done->slots) && without(to.slots, {done->slots}) == to.slots,
                "moved slots have exactly one owner");
    from.slots = without(from.slots, {done->slots});
    to.slots = with(to.slots, done->slots);
    if (!layout.spec.agents.at(from.agent).routes.empty()) layout.handover = done;
    if (layout.handover) return;
  }
  layout.change->stage = Stage::MoveSlots;
  if (!awaited_switch(layout, reports).empty() ||
      !awaited_hosts(layout, reports, layout.version - 1).empty())
    return;
  for (const auto& [id, goal] : layout.change->goals) {
    const SlotSet missing = without(goal.slots, layout.groups.at(id).slots);
    if (missing.empty()) continue;
    Assignment next = layout.owner(goal.agent, missing.front());
    GroupPlan& source = layout.groups.at(next.group);
    const ReplicaStatus* status = most_advanced(reports, next.group);
    const std::size_t fitting =
        status ? move_bytes * count_of(source.slots) / (status->bytes + 1) : 1;
    next.slots.end = static_cast<std::uint16_t>(std::min<std::size_t>(
        next.slots.end, next.slots.first + std::clamp<std::size_t>(fitting, 1, kMoveSlotsMax)));
    base::check(next.group != id && next.slots.first < next.slots.end, "a move moves slots");
    source.last_move = layout.version;
    layout.move = {layout.version, next.group, id, next.slots};
    break;
  }
  layout.change->stage = layout.move ? Stage::MoveSlots : Stage::Retire;
}

void fence_departing(Layout& layout) {
  for (auto& [id, plan] : layout.groups)
    if (layout.is_departing(id) && !plan.fenced) plan.fence(layout.version);
}

void complete_change(Layout& layout) {
  base::check(!layout.move && !layout.handover, "a change ends with no slots in transit");
  base::check(layout.change->resumes.empty(), "a change has resumed its agents before it ends");
  std::erase_if(layout.groups,
                [&](const auto& group) { return !layout.change->goals.contains(group.first); });
  layout.spec = layout.change->target;
  std::erase_if(layout.scripts_off,
                [&](const std::string& agent) { return !layout.spec.agents.contains(agent); });
  if (layout.change->has_file) layout.earlier_files.clear();
  layout.change.reset();
}

/// Makes the layout describe what the aborted change has left.
void complete_abort(Layout& layout, const Layout& before, const Reports& reports) {
  layout.handover.reset();
  std::erase_if(layout.groups, [](const auto& group) { return group.second.slots.empty(); });
  std::set<std::string> unused = layout.change->added_boxes;
  for (auto& [name, agent] : layout.spec.agents) agent.shards = 0;
  const FailureDomains domains(layout.spec);
  for (auto& [id, plan] : layout.groups) {
    if (const ReplicaStatus* status = settled_status(before, reports, id);
        status && plan.boxes.empty()) {
      plan.boxes = boxes_of(status->voters);
      domains.put_leader_first(plan.agent, leader_of(reports, id).value_or(0), plan.boxes);
      plan.leaving.clear();
    }
    for (const BoxNumber box : plan.hosts()) unused.erase(layout.box_name(box));
    if (plan.agent == kController) continue;
    AgentSpec& agent = layout.spec.agents.at(plan.agent);
    ++agent.shards;
    if (!plan.boxes.empty()) agent.replicas = static_cast<std::uint16_t>(plan.hosts().size());
    for (const BoxNumber box : plan.hosts())
      if (std::ranges::count(agent.boxes, layout.box_name(box)) == 0)
        agent.boxes.push_back(layout.box_name(box));
  }
  for (const std::string& box : unused) {
    layout.spec.boxes.erase(box);
    layout.spec.hosts.erase(box);
    layout.spec.zones.erase(box);
    for (auto& [name, agent] : layout.spec.agents) std::erase(agent.boxes, box);
  }
  layout.change.reset();
}

}  // namespace

void found_group(GroupPlan& plan, Version version, const Reports& reports) {
  plan.created = version;
  for (const BoxNumber box : plan.boxes) plan.founders[box] = reports.at(box).stamp.store;
}

Layout begin_change(Layout layout, Change change, std::uint64_t token) {
  base::check(!layout.change, "one change runs at a time");
  ++layout.version;
  ++layout.revision;
  layout.token = token;
  layout.aborted = false;
  layout.spec.boxes.insert(change.target.boxes.begin(), change.target.boxes.end());
  if (change.has_file)
    layout.earlier_files.push_back(std::exchange(layout.spec.file, change.target.file));
  for (const auto& [name, agent] : layout.spec.agents)
    if (is_dropped(layout, change, name)) fence_agent(layout, name, layout.version);
  layout.last_group = std::max(layout.last_group, change.goals.rbegin()->first);
  layout.change = std::move(change);
  return layout;
}

Layout abort_change(Layout layout) {
  if (layout.is_upgrading()) return abort_upgrade(std::move(layout));
  ++layout.version;
  layout.aborted = true;
  resume_agents(layout);
  if (const auto move = std::exchange(layout.move, std::nullopt))
    layout.groups.at(move->from).resharded = layout.version;
  // A shard that has been emptied is deleted last, because it may still have messages to deliver.
  std::erase_if(layout.groups, [&](const auto& group) {
    const bool has_never_served = group.second.slots.empty() && !layout.is_departing(group.first);
    return group.second.restored || has_never_served;
  });
  for (auto& [id, plan] : layout.groups) {
    if (plan.fenced || plan.slots.empty()) plan.resharded = layout.version;
    plan.fenced = plan.slots.empty();
  }
  if (std::exchange(layout.change->stage, Stage::Abort) == Stage::AdmitBoxes) {
    if (!layout.change->has_file) return layout;
    layout.spec.file = layout.earlier_files.back();
    layout.earlier_files.pop_back();
    return layout;
  }
  for (auto& [id, plan] : layout.groups) {
    if (!layout.change->placing.contains(id) || !plan.is_durable()) continue;
    plan.leaving = plan.hosts();
    plan.boxes.clear();
  }
  return layout;
}

Layout resumed(Layout layout, const std::string& agent) {
  base::check(!layout.change, "the goals of a change would keep the pause");
  ++layout.version;
  for (auto& [id, plan] : layout.groups)
    if (plan.agent == agent) plan.paused = false;
  return layout;
}

std::vector<std::string> rebuild_objections(const Layout& layout, const Reports& reports) {
  std::vector<std::string> found;
  for (const auto& [name, number] : layout.spec.boxes)
    if (!reports.contains(number))
      found.push_back("the controller has lost its data, and rebuilding it needs box " + name +
                      "; start it, with an empty directory if need be");
  return found;
}

Layout replace_controller(Layout layout, const Reports& reports) {
  const GroupId lost = layout.controller();
  const std::set<BoxNumber> hosts = layout.groups.at(lost).hosts();
  layout.groups.erase(lost);
  layout.version += kRebuiltVersionGap;
  GroupPlan& plan = layout.groups[++layout.last_group];
  plan = {.agent = kController, .boxes = {hosts.begin(), hosts.end()}, .slots = SlotSet(1)};
  found_group(plan, layout.version, reports);
  return layout.change ? abort_change(std::move(layout)) : layout;
}

std::optional<Layout> advance(const Layout& layout, const Reports& reports,
                              std::size_t move_bytes) {
  if (!layout.change) return std::nullopt;
  if (layout.is_upgrading()) return advance_upgrade(layout, reports);
  for (const auto& [id, plan] : layout.groups) {
    // The report that confirms a fence also counts every write before it.
    if (plan.fenced && !layout.change->delete_data && layout.change->stage == Stage::AdmitBoxes &&
        holds_data(layout, reports, id))
      return abort_change(layout);
    if (!plan.restored) continue;
    const ReplicaStatus* status = most_advanced(reports, id);
    if (is_lost(layout, reports, id) || (status && status->cause == Cause::CannotStart))
      return abort_change(layout);
  }
  if (!awaited(layout, reports).empty()) return std::nullopt;
  Layout next = layout;
  ++next.version;
  switch (layout.change->stage) {
    case Stage::AdmitBoxes:
      if (!fence_replaced(next)) start_placing(next, reports);
      break;
    case Stage::MoveReplicas:
      if (continue_placing(next, reports)) break;
      finish_placing(next);
      next.change->stage = Stage::Resume;
      if (!next.change->resumes.empty()) break;
      [[fallthrough]];
    case Stage::Resume:
      resume_agents(next);
      [[fallthrough]];
    case Stage::MoveSlots:
      move_slots(next, reports, move_bytes);
      break;
    case Stage::Retire:
      still_serving(next) ? fence_departing(next) : complete_change(next);
      break;
    case Stage::Abort:
      complete_abort(next, layout, reports);
      break;
  }
  return next;
}

std::string progress_of(const Layout& layout, const Reports& reports) {
  if (!layout.change) return {};
  std::string text = awaited(layout, reports);
  if (text.empty())
    text = leader_of(reports, layout.controller()) ? "committing the next step"
                                                   : "waiting for a majority of the controller";
  for (const auto& [box, report] : reports)
    if (report.disk == DiskHealth::Blocked)
      text += "; the disk of box " + report.box + " is blocked";
  return text;
}

}  // namespace ovid::cluster
