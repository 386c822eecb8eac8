#include "runtime/server/service/group_figures.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "agents/entities/limits.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/capacities.hpp"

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
    const cluster::KeyedStatus keyed = replica->keyed.value_or(cluster::KeyedStatus{});
    const auto task_age = static_cast<std::uint64_t>(
        oldest_task_seconds(keyed, std::chrono::system_clock::now().time_since_epoch()));
    using entities::Limits;
    Capacities uses = capacities_of(supervisor.layout(), group, *replica);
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
                                      .discarded = metrics.discarded,
                                      .time_ahead_s = seconds_ahead(reports, group),
                                      .paused = supervisor.layout().groups.at(group).paused,
                                      .hosts_entities = replica->keyed.has_value(),
                                      .entities = keyed.entities,
                                      .timers = keyed.timers,
                                      .tasks = keyed.tasks,
                                      .parked = keyed.parked,
                                      .backlog_bytes = keyed.backlog_bytes,
                                      .oldest_task_s = task_age,
                                      .timer_lag_s = keyed.timer_lag_seconds,
                                      .limits_reached = keyed.exhausted.size(),
                                      .backlog_capacity = uses[Limits::kBacklog].limit,
                                      .parked_bytes = uses[Limits::kParked].bytes,
                                      .parked_capacity = uses[Limits::kParked].limit,
                                      .idempotency_bytes = uses[Limits::kReplies].bytes,
                                      .idempotency_capacity = uses[Limits::kReplies].limit,
                                      .used_bytes = uses[Limits::kCapacity].bytes,
                                      .capacity = uses[Limits::kCapacity].limit});
  }
}

}  // namespace ovid::app
