#include "runtime/operator/capacities.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/limits.hpp"
#include "agents/kvs/key_value_store.hpp"
#include "core/base/counted.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/sizes.hpp"

namespace ovid::app {
namespace {

using entities::Limits;
using BytesByCapacity = std::map<std::string, std::uint64_t>;

constexpr std::uint64_t kCapacityWarningPercent = 80;

BytesByCapacity limits_of(const cluster::AgentSpec& agent) {
  if (agent.logging == cluster::Logging::Keyed) {
    const Limits limits(agent.attributes);
    return {{Limits::kCapacity, limits.capacity},
            {Limits::kBacklog, limits.backlog},
            {Limits::kParked, limits.parked},
            {Limits::kReplies, limits.replies},
            {Limits::kHistories, limits.histories}};
  }
  if (agent.type != config::kStoreProtocol) return {};
  return {{Limits::kCapacity,
           agent.attributes.has(Limits::kCapacity)
               ? static_cast<std::uint64_t>(agent.attributes.number(Limits::kCapacity))
               : agents::KeyValueStore::Service{}.capacity}};
}

/// Falls back on the size of the state, if the leader is missing, paused or of version 0.5.0.
BytesByCapacity estimated_use(const GridHealth& health, cluster::GroupId group) {
  BytesByCapacity used;
  if (const auto* replica = cluster::most_advanced(health.reports, group))
    used[Limits::kCapacity] = replica->bytes;
  if (const auto status = keyed_status(health, group))
    used[Limits::kBacklog] = status->backlog_bytes;
  for (const auto& [name, use] : capacities_of(health, group)) used[name] = use.bytes;
  return used;
}

/// Returns what a shard does at the capacity, with the verb in its base form.
std::string effect_of(const std::string& capacity, bool is_of_application) {
  if (!is_of_application) return "refuse writes that add data";
  if (capacity == Limits::kBacklog) return "make all shards refuse new work that adds data";
  if (capacity == Limits::kParked) return "count further parked events towards its capacity";
  if (capacity == Limits::kReplies) return "refuse new work with an idempotency key";
  if (capacity == Limits::kMargin)
    return "hold back every step that would make it grow, also those of open workflows";
  return "refuse new work that adds data";
}

std::string share_text(const cluster::BacklogShare& share) {
  return fmt::format("{} {} {} ({}{})", base::counted(share.count, share.is_task ? "task" : "send"),
                     share.is_task ? "named" : "to", share.name, format_size(share.bytes),
                     share.entity.empty() ? "" : ", above all from " + share.entity);
}

std::string backlog_advice(const cluster::KeyedStatus& status, const std::string& agent) {
  const std::vector<cluster::BacklogShare>& shares = status.backlog_shares;
  std::vector<std::string> parts;
  parts.reserve(shares.size());
  for (const cluster::BacklogShare& share : shares) parts.push_back(share_text(share));
  if (shares.empty())
    parts = {base::counted(status.messages, "send"), base::counted(status.tasks, "task")};
  const bool has_tasks = shares.empty() ? status.tasks > status.messages : shares[0].is_task;
  return fmt::format(
      "the backlog has about {}; see `ovid entities FILE {} {}`, and drop what is unwanted",
      fmt::join(parts, " and "), agent, has_tasks ? "tasks" : "sends");
}

std::string data_advice(const cluster::KeyedStatus& status, const std::string& agent) {
  if (status.data_shares.empty()) return "add shards";
  std::vector<std::string> parts;
  parts.reserve(status.data_shares.size());
  for (const cluster::BacklogShare& share : status.data_shares)
    parts.push_back(
        fmt::format("{} ({} in {})", share.name, share.count, format_size(share.bytes)));
  return fmt::format(
      "it holds above all {}; remove what is unwanted (for finished workflows, `ovid entities FILE "
      "{} forget TYPE`), add shards",
      fmt::join(parts, ", "), agent);
}

std::string remedy_for(const std::string& capacity, const cluster::KeyedStatus& status,
                       const std::string& agent) {
  std::string first = data_advice(status, agent);
  if (capacity == Limits::kBacklog) first = backlog_advice(status, agent);
  if (capacity == Limits::kParked)
    first = fmt::format("resolve the events in `ovid entities FILE {} parked`", agent);
  if (capacity == Limits::kReplies)
    first = fmt::format("lower {} for future keys, add shards", Limits::kReplyLifetime);
  return fmt::format("{}, or raise {} with `ovid apply`", first,
                     capacity == Limits::kMargin ? Limits::kCapacity : capacity);
}

}  // namespace

Capacities capacities_of(const cluster::Layout& layout, cluster::GroupId group,
                         const cluster::ReplicaStatus& replica) {
  if (replica.keyed) return replica.keyed->capacities;
  const auto agent = layout.spec.agents.find(layout.groups.at(group).agent);
  if (agent == layout.spec.agents.end() || agent->second.type != config::kStoreProtocol) return {};
  return {{Limits::kCapacity, {replica.bytes, limits_of(agent->second).at(Limits::kCapacity)}}};
}

Capacities capacities_of(const GridHealth& health, cluster::GroupId group) {
  const auto leader = cluster::leader_of(health.reports, group);
  if (!leader) return {};
  return capacities_of(health.layout, group, *cluster::status_of(health.reports, *leader, group));
}

std::map<std::string, std::uint64_t> capacity_by_box(const cluster::Spec& spec) {
  std::map<std::string, std::uint64_t> bytes;
  for (const auto& [name, number] : spec.boxes) bytes[name] = 0;
  const cluster::Layout layout = cluster::initial_layout(spec);
  for (const auto& [group, plan] : layout.groups) {
    if (plan.agent == cluster::kController) continue;
    // The backlog is a part of `capacity`.
    BytesByCapacity limits = limits_of(spec.agents.at(plan.agent));
    for (const cluster::BoxNumber box : plan.boxes)
      bytes.at(layout.box_name(box)) +=
          limits[Limits::kCapacity] + limits[Limits::kReplies] + limits[Limits::kHistories];
  }
  return bytes;
}

void review_capacities(const GridHealth& health, Problems& problems, rpc::Errors& warnings) {
  for (const auto& [group, plan] : health.layout.groups) {
    const std::string shard = health.layout.group_name(group);
    const bool is_keyed = is_application(health.layout, plan.agent);
    const auto status = keyed_status(health, group).value_or(cluster::KeyedStatus{});
    const bool lacks_margin = std::ranges::count(status.exhausted, Limits::kMargin) > 0;
    for (const std::string& name : status.exhausted)
      if (name != Limits::kCapacity || !lacks_margin)
        problems.push_back(
            {{ProblemKind::Capacity, {}, plan.agent, fmt::format("{} {}", shard, name)},
             fmt::format("{} has reached its {}, and will {}; {}", shard, name,
                         effect_of(name, is_keyed), remedy_for(name, status, plan.agent))});
    for (const auto& [name, use] : capacities_of(health, group)) {
      const std::uint64_t percent = use.bytes * 100 / std::max<std::uint64_t>(use.limit, 1);
      if (percent < kCapacityWarningPercent || std::ranges::count(status.exhausted, name) > 0)
        continue;
      warnings.push_back(fmt::format(
          "{} uses {}% of its {} of {}, at which it will {}; {}", shard, percent, name,
          format_size(use.limit), effect_of(name, is_keyed), remedy_for(name, status, plan.agent)));
    }
  }
}

std::vector<std::string> exceeded_capacities(const GridHealth& health,
                                             const cluster::Change& change) {
  std::map<std::string, BytesByCapacity> largest;  // of any shard, by agent
  for (const auto& [id, goal] : change.goals) {
    BytesByCapacity held;
    for (const auto& [source, plan] : health.layout.groups) {
      if (plan.agent != goal.agent || plan.slots.empty()) continue;
      const std::size_t owned = cluster::count_of(plan.slots);
      const std::size_t shared =
          owned - cluster::count_of(cluster::without(plan.slots, goal.slots));
      for (const auto& [name, bytes] : estimated_use(health, source))
        held[name] += bytes * shared / owned;
    }
    for (const auto& [name, bytes] : held)
      largest[goal.agent][name] = std::max(largest[goal.agent][name], bytes);
  }
  std::vector<std::string> warnings;
  for (const auto& [agent, spec] : change.target.agents)
    for (const auto& [name, limit] : limits_of(spec))
      if (const std::uint64_t bytes = largest[agent][name]; bytes > limit)
        warnings.push_back(
            fmt::format("a shard of {} will hold about {}, over its {} of {}, and will {}; raise "
                        "that attribute, or use more shards",
                        agent, format_size(bytes), name, format_size(limit),
                        effect_of(name, spec.logging == cluster::Logging::Keyed)));
  return warnings;
}

}  // namespace ovid::app
