#include "runtime/operator/health.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/config/topology.hpp"

namespace ovid::app {

bool GridHealth::votes(cluster::GroupId group, cluster::BoxNumber box) const {
  const auto* replica = cluster::status_of(reports, box, group);
  const auto* latest = cluster::most_advanced(reports, group);
  return replica && latest && replica->epoch != 0 && replica->votes(box) &&
         latest->voters.contains(box) && latest->voters.at(box) == replica->id;
}

bool GridHealth::has_lost_controller() const {
  return cluster::is_lost(layout, reports, layout.controller());
}

std::optional<cluster::BoxNumber> GridHealth::coordinator() const {
  if (layout.grid == 0 || reports.empty()) return std::nullopt;
  if (has_lost_controller()) return reports.begin()->first;
  return cluster::leader_of(reports, layout.controller());
}

std::string GridHealth::founding_obstacle() const {
  if (layout.grid != 0) return {};
  std::set<std::string> absent;
  for (const auto& [name, number] : layout.spec.boxes) absent.insert(name);
  for (const auto& [number, report] : reports) {
    const cluster::Report& first = reports.begin()->second;
    if (report.grid != 0) return "the box is joining the grid";
    if (report.fingerprint != first.fingerprint)
      return fmt::format("the grid is not founded: boxes {} and {} run different service files",
                         first.box, report.box);
    absent.erase(report.box);
  }
  if (absent.empty()) return "the grid is being founded";
  return fmt::format("the grid is not founded: waiting for {}", fmt::join(absent, ", "));
}

std::string GridHealth::unknown_agent(const std::string& agent) const {
  if (layout.spec.agents.contains(agent)) return {};
  std::vector<std::string> names;
  for (const auto& [name, spec] : layout.spec.agents) names.push_back(name);
  return fmt::format("unknown agent {}; the grid runs {}", base::shown(agent),
                     fmt::join(names, ", "));
}

std::string GridHealth::group_outage(cluster::GroupId group) const {
  const std::string name = layout.group_name(group);
  if (cluster::is_lost(layout, reports, group))
    return fmt::format("{} has lost the data of a majority of its replicas; {}", name,
                       group == layout.controller() ? "`ovid apply` or `ovid restore` rebuilds it"
                                                    : "recover it with `ovid restore`");
  const auto* latest = cluster::most_advanced(reports, group);
  if (latest && layout.groups.at(group).is_durable()) {
    const std::vector<cluster::BoxNumber> voters = cluster::boxes_of(latest->voters);
    const auto blocked = cluster::blocked_boxes(reports, voters);
    const auto up = std::ranges::count_if(
        voters, [&](cluster::BoxNumber box) { return reports.contains(box); });
    if (!blocked.empty() && 2 * (up - std::ssize(blocked)) <= std::ssize(voters))
      return fmt::format("{} cannot commit, because the disk is blocked on {} {}", name,
                         blocked.size() == 1 ? "box" : "boxes", fmt::join(blocked, ", "));
  }
  if (cluster::leader_of(reports, group)) return {};
  if (std::string why = cluster::version_outage(layout, reports, group).text; !why.empty())
    return why;
  if (latest && !latest->problem.empty())
    return fmt::format("{} has no leader: {}", name, latest->problem);
  if (latest && latest->code.version == latest->code.logged && !latest->code.failure.empty())
    return fmt::format("{} has no leader: {}", name, latest->code.failure);
  return name + " has no leader; a majority of its replicas must be up and connected" +
         (group == layout.controller() ? ". Start the missing boxes; if their hosts are gone, "
                                         "start them under their old names with empty directories"
                                       : "");
}

std::string GridHealth::agent_failure(cluster::GroupId group) const {
  // Only the leader knows of failed reads, but one of the previous release reports nothing.
  const auto leader = cluster::leader_of(reports, group);
  const auto* replica = leader ? cluster::status_of(reports, *leader, group) : nullptr;
  if (!replica || replica->failing.empty()) replica = cluster::most_advanced(reports, group);
  return replica ? replica->failing : "";
}

std::string GridHealth::agent_pause(const std::string& agent) const {
  if (!layout.change || !layout.change->resumes.contains(agent)) return {};
  return fmt::format(
      "{} is paused until {} are all restored; wait for that, or end the restore with "
      "`ovid apply --abort`",
      agent, fmt::join(layout.change->resumes, ", "));
}

std::string GridHealth::agent_outage(const std::string& agent) const {
  std::string outage = agent + " has not started yet";
  for (const auto& [group, plan] : layout.groups)
    if (plan.agent == agent && !outage.empty()) outage = group_outage(group);
  return outage;
}

std::string GridHealth::missing_data(cluster::GroupId group, cluster::BoxNumber box) const {
  const auto* replica = cluster::status_of(reports, box, group);
  const std::uint64_t lag = replica ? cluster::lag_of(reports, group, *replica) : 0;
  // The reports are from different moments, so a replica's own judgment counts if it has one.
  if (lag == 0 || (!replica->is_behind && reports.at(box).levels.max >= agent::kDeltaLevel))
    return {};
  if (replica->applied < cluster::most_advanced(reports, group)->retained)
    return "it needs a snapshot of the group's data";
  if (!replica->is_behind || !cluster::leader_of(reports, group)) return {};
  return fmt::format("it is {} behind", base::counted(lag, "log slot"));
}

std::string GridHealth::readiness_obstacle(cluster::BoxNumber box) const {
  if (!cluster::blocked_boxes(reports, {box}).empty()) return text_of(cluster::DiskHealth::Blocked);
  for (const auto& [group, plan] : layout.groups) {
    if (std::ranges::count(plan.boxes, box) == 0) continue;
    if (std::string outage = group_outage(group); !outage.empty()) return outage;
    const auto* replica = cluster::status_of(reports, box, group);
    if (replica && !replica->code.failure.empty())
      return layout.group_name(group) + ": " + replica->code.failure;
    // With the group's version, it can execute what it has deferred once it has a snapshot.
    if (!votes(group, box) || !missing_data(group, box).empty() ||
        (replica->code.deferred > 0 && replica->code.version == replica->code.logged))
      return fmt::format("its replica of {} is catching up", layout.group_name(group));
  }
  return {};
}

std::string GridHealth::restore_objection(const rpc::Restore& restore) const {
  if (std::string unknown = unknown_agent(restore.agent); !unknown.empty()) return unknown;
  const std::string& type = layout.spec.agents.at(restore.agent).type;
  if (type != restore.type) return type_mismatch(restore.type, restore.agent, type);
  for (const auto& [group, plan] : layout.groups) {
    if (plan.agent != restore.agent) continue;
    if (std::string why = cluster::fence_objection(layout, reports, group); !why.empty())
      return why;
    if (std::string why = cluster::version_outage(layout, reports, group).text;
        !why.empty() && !cluster::is_stranded(layout, reports, group))
      return why;
    if (!restore.delete_data && cluster::holds_data(layout, reports, group))
      return layout.group_name(group) +
             " has data that the restore would replace; pass --delete-data to do so";
  }
  for (const rpc::Restore::Further& each : restore.further)
    if (std::string why = restore_objection({{}, each.agent, each.type, restore.delete_data});
        !why.empty())
      return why;
  return {};
}

std::string GridHealth::impasse() const {
  if (!layout.change) return {};
  if (has_lost_controller())
    return "the controller has lost the data of a majority of its replicas, so the change cannot "
           "continue; `ovid apply --abort` rebuilds it and ends the change";
  if (layout.aborted) return {};
  for (const auto& [group, plan] : layout.groups) {
    const auto goal = layout.change->goals.find(group);
    const bool is_needed = layout.change->placing.contains(group) ||
                           (goal == layout.change->goals.end() ? !plan.slots.empty()
                                                               : goal->second.slots != plan.slots);
    if (is_needed && !plan.fenced && !plan.restored && cluster::is_lost(layout, reports, group))
      return layout.group_name(group) +
             " has lost the data of a majority of its replicas, so the change cannot continue; end "
             "it with `ovid apply --abort`, then recover the agent with `ovid restore`";
  }
  return {};
}

std::string type_mismatch(const std::string& data_type, const std::string& agent,
                          const std::string& agent_type) {
  if (data_type == agent_type) return {};
  const auto as_written = [](const std::string& type) {
    return type == config::kStoreProtocol ? "kvs" : type;
  };
  return fmt::format("the data is of type {}, but agent {} is of type {}", as_written(data_type),
                     agent, as_written(agent_type));
}

}  // namespace ovid::app
