#include "server/service/group_figures.hpp"

#include <algorithm>
#include <cstdint>

namespace ovid::app {

static_assert(std::ranges::equal(observe::GroupFigures::kCommitBounds,
                                 cluster::GroupMetrics::kCommitBucketsUs,
                                 [](double seconds, std::int64_t microseconds) {
                                   return seconds == static_cast<double>(microseconds) / 1e6;
                                 }));

void publish_group_figures(const cluster::Supervisor& supervisor, cluster::BoxNumber self,
                           observe::Stream& stream) {
  if (!stream.wants<observe::GroupFigures>()) return;
  const cluster::Reports& reports = supervisor.reports();
  for (const auto& [group, metrics] : supervisor.metrics()) {
    const cluster::ReplicaStatus* replica = cluster::status_of(reports, self, group);
    if (!replica || !supervisor.layout().groups.contains(group)) continue;
    stream.tell(observe::GroupFigures{.group = supervisor.layout().group_name(group),
                                      .leads = replica->leads,
                                      .has_leader = replica->leads || replica->follows,
                                      .votes = replica->votes(self),
                                      .applied = replica->applied,
                                      .lag = lag_of(reports, group, *replica),
                                      .bytes = replica->bytes,
                                      .leader_changes = metrics.leader_changes,
                                      .commits = metrics.commits,
                                      .commit_time = metrics.commit_time,
                                      .within = metrics.commits_within,
                                      .disk = static_cast<std::uint64_t>(reports.at(self).disk),
                                      .failing = replica->is_failing(),
                                      .failed_steps = metrics.failed_steps,
                                      .time_ahead_s = seconds_ahead(reports, group)});
  }
}

}  // namespace ovid::app
