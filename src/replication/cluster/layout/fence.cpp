#include "replication/cluster/layout/fence.hpp"

#include <algorithm>
#include <cstddef>

#include "replication/cluster/layout/agent_versions.hpp"

namespace ovid::cluster {

void fence_agent(Layout& layout, const std::string& agent, Version version) {
  for (auto& [id, plan] : layout.groups)
    if (plan.agent == agent && plan.is_durable()) plan.fence(version);
}

bool has_majority(const Layout& layout, const Reports& reports, GroupId group) {
  const ReplicaStatus* best = most_advanced(reports, group);
  const Voters& voters = best ? best->voters : layout.groups.at(group).founders;
  std::size_t present = 0;
  for (const auto& [box, id] : voters) {
    const ReplicaStatus* status = status_of(reports, box, group);
    if (status && status->follows) return true;  // a leader that these reports do not include
    present += status && status->id == id && !is_held_back(status) ? 1 : 0;
  }
  return leader_of(reports, group) || 2 * present > voters.size();
}

std::string majority_remedy(const Reports& reports, GroupId group) {
  for (const auto& [box, report] : reports)
    if (is_held_back(status_of(reports, box, group)))
      return "it is held back on box " + report.box +
             ", so correct the program, or start such boxes with empty directories";
  return "start or reconnect its boxes; if their hosts are gone, start empty boxes with the same "
         "names";
}

std::string fence_objection(const Layout& layout, const Reports& reports, GroupId group) {
  if (!layout.groups.at(group).is_durable() || has_majority(layout, reports, group) ||
      is_lost(layout, reports, group))
    return {};
  return "a majority of " + layout.group_name(group) +
         " is unreachable, and may still be serving; " + majority_remedy(reports, group);
}

std::string awaited_fence(const Layout& layout, const Reports& reports) {
  for (const auto& [id, plan] : layout.groups) {
    if (!plan.fenced || !plan.is_durable() || is_lost(layout, reports, id)) continue;
    const ReplicaStatus* status = most_advanced(reports, id);
    // A late founder starts from its box's latest layout, which no log may have yet.
    if (status && status->settled && status->configured >= plan.resharded) continue;
    const auto has_stored_fence = [&, version = plan.resharded](const auto& voter) {
      const Report& report = reports.at(voter.first);
      return report.drained >= version && report.disk != DiskHealth::Blocked;
    };
    if (is_stranded(layout, reports, id) && std::ranges::all_of(status->voters, has_stored_fence))
      continue;
    return "waiting for " + layout.group_name(id) + " to stop serving" +
           (has_majority(layout, reports, id) ? "" : "; " + majority_remedy(reports, id));
  }
  return {};
}

bool holds_data(const Layout& layout, const Reports& reports, GroupId group) {
  if (is_lost(layout, reports, group)) return false;
  const GroupPlan& plan = layout.groups.at(group);
  const ReplicaStatus* status = most_advanced(reports, group);
  const bool was_restored = plan.restored || plan.founders.empty();
  return was_restored ||
         (status && (status->deliveries > 0 || status->imported > 0 || status->code.deferred > 0));
}

Coverage coverage_of(const Layout& applied, GroupId group) {
  const GroupPlan& plan = applied.groups.at(group);
  Coverage coverage{group, applied.version};
  if (plan.fenced || plan.restored) return coverage;
  coverage.served = plan.slots;
  if (applied.move && applied.move->from == group) {
    coverage.served = without(plan.slots, {applied.move->slots});
    coverage.leaving = applied.move;
  }
  return coverage;
}

}  // namespace ovid::cluster
