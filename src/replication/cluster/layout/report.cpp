#include "replication/cluster/layout/report.hpp"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace ovid::cluster {

std::string text_of(DiskHealth health) {
  switch (health) {
    case DiskHealth::Slow:
      return "the disk is slow: syncs take more than 0.6 s";
    case DiskHealth::Blocked:
      return "the disk is blocked: syncs take more than 2 s";
    case DiskHealth::Healthy:
      break;
  }
  return "the disk is healthy";
}

bool is_mere_progress(const ReplicaStatus& before, ReplicaStatus now) {
  // Any box may have to explain why a group has no leader, or to tell whether it holds data.
  if (!now.leads && !now.follows) return now == before;
  if (before.deliveries > 0 && now.deliveries > 0) now.deliveries = before.deliveries;
  now.retained = before.retained;
  now.applied = before.applied;
  now.configured = before.configured;
  now.bytes = before.bytes;
  now.digest = before.digest;
  now.time.move = before.time.move;
  now.time.elapsed = before.time.elapsed;
  if (now.keyed && before.keyed && now.keyed->is_backlogged == before.keyed->is_backlogged &&
      now.keyed->exhausted == before.keyed->exhausted)
    now.keyed = before.keyed;
  return now == before;
}

bool needs_progress(const Layout& layout, BoxNumber box, GroupId group) {
  const auto hosts = [&](GroupId id) {
    const auto plan = layout.groups.find(id);
    return plan != layout.groups.end() && plan->second.is_on(box);
  };
  return hosts(group) || may_control_change(layout, box) ||
         (layout.move && layout.move->from == group && hosts(layout.move->to));
}

bool may_control_change(const Layout& layout, BoxNumber box) {
  return layout.change && layout.groups.at(layout.controller()).is_on(box);
}

std::vector<std::string> blocked_boxes(const Reports& reports,
                                       const std::vector<BoxNumber>& boxes) {
  std::vector<std::string> names;
  for (const auto& [box, report] : reports)
    if (report.disk == DiskHealth::Blocked && std::ranges::count(boxes, box) > 0)
      names.push_back(report.box);
  return names;
}

std::vector<std::string> clock_warnings(const Reports& reports) {
  const auto measured = std::ranges::find_if(
      reports, [](const auto& each) { return !each.second.clock_offsets.empty(); });
  if (measured == reports.end()) return {};
  std::vector<std::pair<std::int64_t, std::string>> clocks;
  for (const auto& [box, report] : reports) {
    const auto& offsets = measured->second.clock_offsets;
    clocks.emplace_back(offsets.contains(box) ? offsets.at(box) : 0, report.box);
  }
  std::ranges::sort(clocks);
  const auto& [median, reference] = clocks[(clocks.size() - 1) / 2];
  std::vector<std::string> warnings;
  for (const auto& [offset, name] : clocks)
    if (offset != median)
      warnings.push_back(fmt::format(
          "box {}: its clock is {} s {} that of box {}; check {}", name, std::abs(offset - median),
          offset > median ? "ahead of" : "behind", reference,
          clocks.size() == 2 ? "the time synchronization of both" : "its time synchronization"));
  return warnings;
}

std::uint64_t seconds_ahead(const Reports& reports, GroupId group) {
  const ReplicaStatus* latest = most_advanced(reports, group);
  if (!latest || latest->voters.empty()) return 0;
  std::vector<std::uint64_t> seconds;
  for (const auto& [box, id] : latest->voters) {
    const ReplicaStatus* status = status_of(reports, box, group);
    seconds.push_back(status ? status->time.seconds_ahead : 0);
  }
  std::ranges::sort(seconds, std::greater());
  return seconds[seconds.size() / 2];
}

std::vector<std::string> time_warnings(const Layout& layout, const Reports& reports) {
  std::vector<std::string> warnings;
  for (const auto& [group, plan] : layout.groups)
    if (const std::uint64_t seconds = seconds_ahead(reports, group); seconds > 0 && !plan.restored)
      warnings.push_back(fmt::format(
          "{}: its Unix time is {} s ahead of the wall clocks of its boxes, so absolute deadlines "
          "pass early; if the clocks are right, wait that long, or {}",
          layout.group_name(group), seconds,
          plan.logging == Logging::None ? "restart its box"
                                        : "run `ovid backup` and then `ovid restore`"));
  return warnings;
}

std::set<std::string> backlogged_agents(const Layout& layout, const Reports& reports) {
  std::set<std::string> agents;
  for (const auto& [group, plan] : layout.groups) {
    if (plan.logging != Logging::Keyed) continue;
    if (const auto leader = leader_of(reports, group))
      if (const auto& keyed = status_of(reports, *leader, group)->keyed;
          keyed && keyed->is_backlogged)
        agents.insert(plan.agent);
  }
  return agents;
}

const ReplicaStatus* status_of(const Reports& reports, BoxNumber box, GroupId group) {
  const auto report = reports.find(box);
  if (report == reports.end()) return nullptr;
  const auto status = report->second.replicas.find(group);
  return status == report->second.replicas.end() ? nullptr : &status->second;
}

std::optional<Leadership> leadership_of(const Reports& reports, GroupId group) {
  std::optional<Leadership> latest;
  for (const auto& [box, report] : reports) {
    const auto found = report.replicas.find(group);
    if (found == report.replicas.end() || !found->second.leads) continue;
    const ReplicaStatus& status = found->second;
    if (!latest || std::tie(status.epoch, status.ballot) > std::tie(latest->epoch, latest->ballot))
      latest = {box, status.epoch, status.ballot};
  }
  return latest;
}

std::optional<BoxNumber> leader_of(const Reports& reports, GroupId group) {
  const auto leader = leadership_of(reports, group);
  return leader ? std::optional(leader->box) : std::nullopt;
}

bool is_stopping(const Reports& reports, BoxNumber box) {
  const auto report = reports.find(box);
  return report != reports.end() && report->second.stopping;
}

bool is_leaving(const Reports& reports, BoxNumber box) {
  const auto report = reports.find(box);
  return report != reports.end() && (report->second.stopping || report->second.draining);
}

std::vector<BoxNumber> boxes_of(const Voters& voters) {
  std::vector<BoxNumber> boxes;
  for (const auto& [box, id] : voters) boxes.push_back(box);
  return boxes;
}

const ReplicaStatus* most_advanced(const Reports& reports, GroupId group) {
  const ReplicaStatus* best = nullptr;
  for (const auto& [box, report] : reports) {
    const ReplicaStatus* status = status_of(reports, box, group);
    if (!status || status->epoch == 0) continue;
    if (!best ||
        std::pair(status->applied, status->executed()) > std::pair(best->applied, best->executed()))
      best = status;
  }
  return best;
}

std::uint64_t lag_of(const Reports& reports, GroupId group, const ReplicaStatus& replica) {
  const ReplicaStatus* latest = most_advanced(reports, group);
  return latest ? latest->applied - std::min(latest->applied, replica.applied) : 0;
}

bool has_flushed(const Layout& layout, const Reports& reports, GroupId group) {
  const ReplicaStatus* status = most_advanced(reports, group);
  return status && status->settled && status->configured >= layout.version && status->flushed;
}

bool is_held_back(const ReplicaStatus* status) {
  return status && status->cause == Cause::HeldBack;
}

bool is_lost(const Layout& layout, const Reports& reports, GroupId group) {
  const auto plan = layout.groups.find(group);
  if (plan == layout.groups.end() || !plan->second.is_durable()) return false;
  const ReplicaStatus* best = most_advanced(reports, group);
  const Voters& voters = best ? best->voters : plan->second.founders;
  const auto is_new = [&](BoxNumber box) {
    const ReplicaStatus* status = status_of(reports, box, group);
    return status && (!voters.contains(box) || voters.at(box) != status->id);
  };
  for (const BoxNumber box : plan->second.hosts())
    if (is_held_back(status_of(reports, box, group))) return false;
  if (!best) return std::ranges::all_of(plan->second.hosts(), is_new);
  return 2 * std::ranges::count_if(boxes_of(voters), is_new) >= std::ssize(voters);
}

}  // namespace ovid::cluster
