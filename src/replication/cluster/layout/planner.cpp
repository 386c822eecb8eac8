#include "replication/cluster/layout/planner.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/counted.hpp"
#include "core/base/text_hash.hpp"
#include "ovid/agent/peers.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/fence.hpp"
#include "replication/cluster/layout/key_levels.hpp"
#include "replication/cluster/layout/placement.hpp"
#include "replication/cluster/layout/scripts.hpp"
#include "replication/cluster/layout/slot_shares.hpp"

namespace ovid::cluster {
namespace {

void number_boxes(const Layout& layout, Change& change) {
  std::set<BoxNumber> taken;
  for (const auto& [name, number] : layout.spec.boxes) taken.insert(number);
  for (auto& [name, number] : change.target.boxes) {
    if (layout.spec.boxes.contains(name)) {
      number = layout.spec.boxes.at(name);
      continue;
    }
    change.added_boxes.insert(name);
    for (BoxNumber next = 0; !taken.insert(number).second; ++next) number = next;
  }
}

std::string label_of(const std::map<std::string, std::string>& labels, const std::string& name) {
  return labels.contains(name) ? labels.at(name) : "";
}

/// The shard transformation: one group for each shard, with those of its replicas that may stay.
void plan_shards(const Layout& layout, const std::string& name, const AgentSpec& agent,
                 Change& change, GroupId& last_group) {
  std::vector<GroupPlan*> shards;
  const std::string only_zone =
      agent.replicas == 1 ? label_of(change.target.leader_zones, name) : "";
  for (auto [id, plan] : layout.groups) {
    if (plan.agent != name || shards.size() == agent.shards) continue;
    if (name != kController && layout.spec.agents.at(name).type != agent.type) continue;
    std::erase_if(plan.boxes, [&](BoxNumber box) {
      const std::string box_name = layout.box_name(box);
      return std::ranges::count(agent.boxes, box_name) == 0 ||
             (!only_zone.empty() && label_of(change.target.zones, box_name) != only_zone);
    });
    // A group without a log has nothing to hand over, so a new one takes its place.
    if (!plan.is_durable() && (agent.is_durable() || plan.boxes.empty())) continue;
    shards.push_back(&(change.goals[id] = plan));
  }
  const Logging logging = shards.empty() ? agent.logging : shards.front()->logging;
  for (std::uint16_t shard = 1; shards.size() < agent.shards; ++shard)
    if (std::ranges::count(shards, shard, &GroupPlan::shard) == 0)
      shards.push_back(&(change.goals[++last_group] = {name, shard, logging}));
  for (GroupPlan* each : shards) each->paused = shards.front()->paused;
  share_slots(shards, change.rebalances);
}

std::ptrdiff_t instances_beside(const AgentSpec& spec) {
  return std::ranges::count(agent::peers_in(spec.attributes), set_of(spec), &agent::Peer::set);
}

/// Stored state and messages in flight refer to a peer by its route. That changes only if the names
/// of two agents compete for one number.
void check_peer_routes(const Spec& now, const Spec& then, std::vector<std::string>& found) {
  std::map<std::string, agent::VirtualId> routes;
  for (const auto& [name, spec] : now.agents)
    for (const agent::Peer& peer : agent::peers_in(spec.attributes))
      routes[peer.name()] = peer.route;
  for (const auto& [name, spec] : then.agents)
    for (const agent::Peer& peer : agent::peers_in(spec.attributes))
      if (const auto old = routes.extract(peer.name()); old && old.mapped() != peer.route)
        found.push_back(fmt::format(
            "the peers of {} know it as route {}, which would become {}; choose other names or "
            "route numbers for what the file adds, and keep what it removes",
            peer.name(), old.mapped().value, peer.route.value));
}

/// A majority that has not heard of a lower limit could switch regardless.
void check_max_versions(const Layout& layout, const Spec& target, const Reports& reports,
                        std::vector<std::string>& found) {
  for (const auto& [id, plan] : layout.groups) {
    const auto wanted = target.max_versions.find(plan.agent);
    if (wanted == target.max_versions.end()) continue;
    const auto limit = layout.max_version(plan.agent);
    if ((!limit || wanted->second < *limit) && !has_majority(layout, reports, id))
      found.push_back(layout.group_name(id) +
                      " has no majority, so its version cannot be held; start its boxes");
  }
}

Layout result_of(const Change& change) {
  return {.spec = change.target, .groups = change.goals};
}

std::string box_list(const Layout& layout, const GroupPlan& plan) {
  std::set<std::string> names;
  for (const BoxNumber box : plan.boxes) names.insert(layout.box_name(box));
  return fmt::format("{}", fmt::join(names, ", "));
}

void describe_agent(const std::string& name, const AgentSpec& now, const AgentSpec& then,
                    std::vector<std::string>& steps) {
  if (now.attributes != then.attributes)
    steps.push_back("restart " + name + " with new attributes");
  if (!set_of(now).empty() && name == set_of(now) + "1" &&
      instances_beside(now) != instances_beside(then))
    steps.push_back(fmt::format(
        "warning: {} goes from {} to {} instances, which restart one by one and so may disagree "
        "on what a majority is",
        set_of(now), instances_beside(now), instances_beside(then)));
  if (now.routes != then.routes) steps.push_back("change the routes of " + name);
  if (now.replicas != then.replicas && then.replicas == 2)
    steps.push_back("warning: with two replicas, " + name + " stops if either is down");
  if (now.shards == 1 && then.shards > 1 && then.logging != Logging::Keyed)
    steps.push_back("warning: requests to " + name +
                    " with keys in different slots will fail with CROSSSLOT");
}

void describe_zones(const Spec& now, const Spec& then, std::vector<std::string>& steps) {
  for (const auto& [name, number] : then.boxes)
    if (const std::string zone = label_of(then.zones, name);
        now.boxes.contains(name) && zone != label_of(now.zones, name))
      steps.push_back(zone.empty() ? fmt::format("box {}: remove the zone", name)
                                   : fmt::format("box {}: set the zone to {}", name, zone));
  for (const auto& [name, agent] : then.agents)
    if (const std::string zone = label_of(then.leader_zones, name);
        zone != label_of(now.leader_zones, name))
      steps.push_back(zone.empty() ? fmt::format("allow the leaders of {} in any zone", name)
                                   : fmt::format("keep the leaders of {} in zone {}", name, zone));
}

bool changes_leader(const GroupPlan& now, const GroupPlan& goal) {
  return goal.boxes.size() > 1 && !now.boxes.empty() && now.boxes.front() != goal.boxes.front();
}

}  // namespace

std::uint64_t fingerprint_of(const Spec& spec) {
  std::uint64_t hash = base::text_hash(spec.name + encode(spec.agents));
  for (const auto& [name, number] : spec.boxes) hash = base::text_hash(name, hash);
  // Without them it equals that of a program of level 2.
  if (!spec.max_versions.empty()) hash = base::text_hash(encode(spec.max_versions), hash);
  if (!spec.zones.empty())
    hash = base::text_hash(encode(spec.zones) + encode(spec.leader_zones), hash);
  return hash;
}

Layout initial_layout(const Spec& spec) {
  Layout layout = result_of(plan_change({}, spec));
  layout.version = layout.revision = 1;
  layout.last_group = layout.groups.size();
  return layout;
}

Change plan_change(const Layout& layout, Spec target, bool rebalance) {
  Change change{.target = std::move(target), .rebalances = rebalance};
  number_boxes(layout, change);
  const auto agents = with_controller(change.target);
  GroupId last_group = layout.last_group;
  for (const auto& [name, agent] : agents) plan_shards(layout, name, agent, change, last_group);
  place_replicas(layout, change);
  for (auto& [id, goal] : change.goals) {
    goal.leaving.clear();
    const auto now = layout.groups.find(id);
    if (now == layout.groups.end() || !now->second.leaving.empty() ||
        now->second.hosts() != goal.hosts())
      change.placing.insert(id);
  }
  return change;
}

std::string rebalancing_advice(const Layout& layout, const Change& change) {
  std::size_t replicas = 0;
  std::size_t leaders = 0;
  std::size_t partitions = 0;
  for (const auto& [id, goal] : plan_change(result_of(change), change.target, true).goals) {
    const GroupPlan& plan = change.goals.at(id);
    for (const BoxNumber box : goal.boxes) replicas += plan.is_on(box) ? 0 : 1;
    leaders += changes_leader(plan, goal) ? 1 : 0;
    partitions += partitions_in(without(goal.slots, plan.slots));
  }
  std::vector<std::string> moves;
  if (replicas > 0) moves.push_back(base::counted(replicas, "replica"));
  if (leaders > 0) moves.push_back(base::counted(leaders, "leader"));
  if (partitions > 0) moves.push_back(base::counted(partitions, "partition") + " of entities");
  if (moves.empty()) return {};
  return fmt::format("the placement is uneven; {} would move {}", rebalance_command(layout),
                     fmt::join(moves, " and "));
}

bool is_dropped(const Layout& layout, const Change& change, const std::string& agent) {
  const auto& wanted = change.target.agents;
  return agent != kController &&
         (!wanted.contains(agent) || wanted.at(agent).type != layout.spec.agents.at(agent).type);
}

std::vector<std::string> describe(const Layout& layout, const Change& change) {
  const Layout result = result_of(change);
  std::vector<std::string> steps;
  for (const std::string& box : change.added_boxes) steps.push_back("add box " + box);
  describe_zones(layout.spec, change.target, steps);
  for (const GroupId id : change.placing) {
    const std::string boxes = box_list(result, change.goals.at(id));
    steps.push_back(layout.groups.contains(id)
                        ? fmt::format("move {} from {} to {}", layout.group_name(id),
                                      box_list(layout, layout.groups.at(id)), boxes)
                        : fmt::format("create {} on {}", result.group_name(id), boxes));
  }
  for (const auto& [id, goal] : change.goals)
    if (!change.placing.contains(id) && changes_leader(layout.groups.at(id), goal))
      steps.push_back(fmt::format("prefer box {} as the leader of {}",
                                  result.box_name(goal.boxes.front()), layout.group_name(id)));
  for (const auto& [from, plan] : layout.groups) {
    if (!plan.is_durable() || is_dropped(layout, change, plan.agent)) continue;
    for (const auto& [to, goal] : change.goals) {
      const std::size_t slots = count_of(plan.slots) - count_of(without(plan.slots, goal.slots));
      if (from != to && goal.agent == plan.agent && slots > 0)
        steps.push_back(fmt::format("move {0} slots from {1}/shard{2} to {1}/shard{3}", slots,
                                    plan.agent, plan.shard, goal.shard));
    }
  }
  for (const auto& [id, plan] : layout.groups)
    if (!change.goals.contains(id))
      steps.push_back(fmt::format(
          "remove {}{} from {}", layout.group_name(id),
          plan.is_durable() && is_dropped(layout, change, plan.agent) ? " and its data" : "",
          box_list(layout, plan)));
  for (const auto& [name, number] : layout.spec.boxes)
    if (!change.target.boxes.contains(name)) steps.push_back("remove box " + name);
  for (const auto& [name, agent] : layout.spec.agents)
    if (!is_dropped(layout, change, name))
      describe_agent(name, agent, change.target.agents.at(name), steps);
  for (const auto& [name, agent] : change.target.agents)
    if (const auto limit = result.max_version(name); limit != layout.max_version(name))
      steps.push_back(
          limit ? fmt::format("let {} switch, irreversibly, to versions up to {}", name, *limit)
                : fmt::format("let {} switch, irreversibly, to any version", name));
  return steps;
}

std::vector<std::string> objections(const Layout& layout, const Change& change,
                                    const Reports& reports, bool delete_data) {
  if (layout.change) return {kChangeRunning};
  if (change.target.name != layout.spec.name) return {"the grid is named " + layout.spec.name};
  if (layout.spec.boxes.size() + change.added_boxes.size() > kBoxesMax)
    return {fmt::format("old and new boxes together exceed {}; remove some first", kBoxesMax)};
  if (change.added_boxes.size() == change.target.boxes.size())
    return {
        "the file keeps no box of the grid, so its boxes would found another one; add the new "
        "boxes first, and remove the old ones in a second change"};
  std::vector<std::string> found = level_objections(keys_of_agents(change.target), layout.level);
  if (const base::Error error =
          level_objection("--rebalance", agent::kPlacementLevel, layout.level);
      error && change.rebalances)
    found.push_back(error.text());
  check_peer_routes(layout.spec, change.target, found);
  check_max_versions(layout, change.target, reports, found);
  if (std::string why = script_objection(layout, change, reports); !why.empty())
    found.push_back(std::move(why));
  for (const auto& [id, plan] : layout.groups) {
    if (!plan.is_durable()) continue;
    if (is_dropped(layout, change, plan.agent)) {
      if (!delete_data)
        found.push_back(
            "the data of " + layout.group_name(id) + " would be deleted" +
            (change.target.agents.contains(plan.agent) ? " because its type changes" : "") +
            "; confirm with --delete-data");
      if (std::string why = fence_objection(layout, reports, id); !why.empty())
        found.push_back(std::move(why));
    } else if (!has_majority(layout, reports, id) && plan.agent != kController &&
               (change.placing.contains(id) || !change.goals.contains(id) ||
                change.goals.at(id).slots != plan.slots)) {
      found.push_back(layout.group_name(id) +
                      " has no majority, so its data cannot move. Start its boxes; if their data "
                      "is gone, start empty boxes with the same names and use `ovid restore`");
    }
  }
  const Layout result = result_of(change);
  for (const GroupId id : change.placing) {
    const std::vector<BoxNumber>& boxes = change.goals.at(id).boxes;
    std::size_t down = 0;
    for (const BoxNumber box : boxes) {
      if (reports.contains(box) || change.added_boxes.contains(result.box_name(box))) continue;
      ++down;
      if (!layout.groups.contains(id) || !layout.groups.at(id).is_on(box))
        found.push_back(fmt::format(
            "{} would get a replica on box {}, which is down or not connected to all others",
            result.group_name(id), result.box_name(box)));
    }
    if (2 * down >= boxes.size())
      found.push_back(fmt::format("{} would have no majority on {} ({} down)",
                                  result.group_name(id), box_list(result, change.goals.at(id)),
                                  down));
  }
  return found;
}

std::vector<std::string> objections_to_restore(const Layout& layout, const std::string& agent,
                                               const std::vector<SlotSet>& shards) {
  if (layout.change) return {kChangeRunning};
  if (!layout.spec.agents.contains(agent)) return {"the grid has no agent " + agent};
  if (!layout.spec.agents.at(agent).is_durable()) return {agent + " stores no data"};
  SlotSet missing(1);
  std::size_t slots = 0;
  for (const SlotSet& each : shards) {
    missing = without(missing, each);
    slots += count_of(each);
  }
  if (!missing.empty() || slots != agent::kHashSlots)
    return {"the shards to restore do not cover each slot exactly once"};
  return {};
}

}  // namespace ovid::cluster
