#include "replication/cluster/replica/election.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "replication/cluster/replica/stall_watch.hpp"

namespace ovid::cluster {
namespace {

constexpr base::Duration kElectionTimeout = std::chrono::seconds(1);
/// How long a restarted box may take to connect to a distant voter.
constexpr base::Duration kConnectTimeMax = std::chrono::seconds(2);
/// How long a new group's voters may take to hear of a distant replica, and to report back.
constexpr base::Duration kFirstReportDelayMax = std::chrono::milliseconds(500);
/// The workers of boxes that start together are ready within this time of each other.
constexpr base::Duration kWorkerStartSpread = std::chrono::seconds(2);
constexpr int kBackoffDoublingsMax = 3;
/// A replica that lags more would make an election slow.
constexpr paxos::Slot kCandidateLagMax = 64;

}  // namespace

Election::Action Election::review(ReplicaStatus& own, const Candidate& candidate) {
  const Survey seen = survey(own);
  update_status(own, seen, candidate);
  update_timers(own, seen);
  failback_.review(own);
  const Action action = decide(own, seen, candidate);
  if (action == Action::Campaign) back_off();
  return action;
}

bool Election::awaits_successor(const ReplicaStatus& own) const {
  const bool has_candidate = std::ranges::any_of(survey(own).peers, [this](const auto& peer) {
    return peer.second.is_ready() && !is_leaving(box_.up, peer.first);
  });
  return has_candidate && has_staying_majority(own) &&
         leader_of(box_.up, group_).value_or(box_.self) == box_.self;
}

Election::Survey Election::survey(const ReplicaStatus& own) const {
  Survey seen{.stall = own.stall};
  std::size_t healthier = 0;
  bool is_healthier_ready = false;
  for (const auto& [box, id] : own.voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->id != id) continue;
    seen.peers[box] = ElectionPriority::from_wire(peer->priority);
    (is_leaving(box_.up, box) ? seen.stopping_peer_leads : seen.staying_peer_leads) |= peer->leads;
    seen.stall = std::max(seen.stall, std::min(peer->stall, StallWatch::kReportedMax));
    seen.peer_follows |= peer->follows;
    seen.lags |= peer->applied > own.applied + kCandidateLagMax;
    if (!peer->is_eligible()) continue;
    const WorkerState worker = peer->code.worker;
    seen.has_worse_workers |= worker < own.code.worker;
    if (is_leaving(box_.up, box)) continue;
    seen.best_workers = std::min(seen.best_workers, std::max(worker, WorkerState::Restarting));
    if (box_.up.at(box).disk >= box_.up.at(box_.self).disk) continue;
    is_healthier_ready |= peer->is_ready() && worker <= own.code.worker;
    if (peer->is_ready() || worker != WorkerState::Ready) ++healthier;  // Voting needs no worker.
  }
  seen.sees_majority = 2 * (seen.peers.size() + 1) > own.voters.size();
  seen.sees_all = seen.peers.size() + 1 >= own.voters.size();
  // Unless the healthier voters are a majority, every commit needs a slow disk anyway.
  seen.has_worse_disk = is_healthier_ready && 2 * healthier > own.voters.size();
  return seen;
}

bool Election::has_staying_majority(const ReplicaStatus& own) const {
  const auto staying = std::ranges::count_if(own.voters, [this](const auto& voter) {
    const ReplicaStatus* status = status_of(box_.up, voter.first, group_);
    return status && status->id == voter.second && !is_leaving(box_.up, voter.first);
  });
  return 2 * staying > std::ssize(own.voters);
}

void Election::update_status(ReplicaStatus& own, const Survey& seen,
                             const Candidate& candidate) const {
  const ElectionPriority priority = priority_of(own, seen, candidate);
  own.priority = priority.to_wire();
  base::check(ElectionPriority::from_wire(own.priority) == priority, "peers see the same priority");
  own.follows = seen.staying_peer_leads;
}

/// A leader waits a little, because disks that slow down together are not noticed together.
bool Election::yields_to_better_disks(const ReplicaStatus& own, const Survey& seen) const {
  return seen.has_worse_disk && (!own.leads || box_.now() - kElectionTimeout > worse_disk_since_);
}

/// A worker that only restarts is no reason, because the call that has ended it would follow.
bool Election::yields_to_better_workers(const ReplicaStatus& own, const Survey& seen) const {
  return own.leads && own.code.worker > seen.best_workers && own.applied > paxos::kFirstSlot &&
         seen.best_workers == best_workers_ &&
         box_.now() > best_workers_since_ + kWorkerStartSpread;
}

ElectionPriority Election::priority_of(const ReplicaStatus& own, const Survey& seen,
                                       const Candidate& candidate) const {
  using Readiness = ElectionPriority::Readiness;
  // Without a bound, a leader that keeps stalling could hold on to a minority for ever.
  const bool awaits_sessions =
      candidate.stalled && box_.now() - StallWatch::kReportedMax < minority_since_;
  if (!candidate.fit || !own.votes(box_.self) || !(seen.sees_majority || awaits_sessions) ||
      yields_to_better_disks(own, seen) || yields_to_better_workers(own, seen))
    return {Readiness::Ineligible};
  if (seen.lags || box_.stopping || box_.draining) return {Readiness::LastResort};
  const GroupPlan& plan = box_.latest.groups.at(group_);
  // The first leader of a new agent takes over from nobody, and all its workers start together.
  const bool is_new_agent = own.applied <= paxos::kFirstSlot && !plan.slots.empty();
  if (seen.has_worse_workers && !own.leads && !is_new_agent) return {Readiness::LastResort};
  // A box that keeps restarting would otherwise win every election and never serve a distant voter.
  if (!seen.sees_all && box_.now() < started_at_ + kConnectTimeMax) return {Readiness::Ready};
  const auto rank = plan.boxes.end() - std::ranges::find(plan.boxes, box_.self) +
                    (failback_.is_in_leader_zone(box_.self) ? kReplicasMax : 0);
  return {.readiness = Readiness::Ready,
          .campaigning = candidate.campaigning,
          .warm = candidate.warm,
          .led_last = candidate.led_last,
          .rank = static_cast<std::uint32_t>(rank)};
}

void Election::update_timers(const ReplicaStatus& own, const Survey& seen) {
  const base::Time now = box_.now();
  const bool has_new_ballot = std::exchange(ballot_, own.ballot) != own.ballot;
  worse_disk_since_ = seen.has_worse_disk ? std::min(worse_disk_since_, now) : base::kNever;
  if (std::exchange(best_workers_, seen.best_workers) != seen.best_workers)
    best_workers_since_ = now;
  minority_since_ = seen.sees_majority ? base::kNever : std::min(minority_since_, now);
  eligible_since_ = own.is_eligible() ? std::min(eligible_since_, now) : base::kNever;
  // A new leader may stall before it has reported that it leads.
  if (has_new_ballot || seen.staying_peer_leads)
    awaited_ = {own.ballot.leader.value, now + 2 * seen.stall};
  else if (seen.stopping_peer_leads)
    awaited_ = {};
  if (own.leads || own.follows) {
    campaigns_ = 0;
    backoff_until_ = {};
  }
  // It runs out only in a vacancy that this replica could fill, and in which nobody campaigns.
  if (has_leader(own, seen) || has_new_ballot || !own.is_eligible() ||
      defers_until_ == base::kNever)
    defers_until_ = now + box_.between(kElectionTimeout, 2 * kElectionTimeout) * (1 << campaigns_);
}

Election::Action Election::decide(const ReplicaStatus& own, const Survey& seen,
                                  const Candidate& candidate) const {
  if (!own.is_eligible()) return candidate.campaigning ? Action::Resign : Action::None;
  if (candidate.campaigning || box_.now() < backoff_until_) return Action::None;
  // A silent leader may be busy with a large step, which a successor would only repeat.
  if (box_.now() < awaited_.until && !box_.up.contains(awaited_.box)) return Action::None;
  const bool starts =
      has_leader(own, seen) ? failback_.is_successor(own) : fills_vacancy(own, seen);
  return starts ? Action::Campaign : Action::None;
}

/// A stopping leader goes on until a better voter deposes it, if the group can do without it.
bool Election::has_leader(const ReplicaStatus& own, const Survey& seen) const {
  if (own.leads || seen.staying_peer_leads || seen.peer_follows) return true;
  return seen.stopping_peer_leads && (!own.is_ready() || !has_staying_majority(own));
}

/// The best candidate goes first. The others follow later, because it may not get through.
bool Election::fills_vacancy(const ReplicaStatus& own, const Survey& seen) const {
  const auto priority = ElectionPriority::from_wire(own.priority);
  const bool is_new = !own.settled && box_.now() < started_at_ + kFirstReportDelayMax;
  const bool is_best = std::ranges::all_of(seen.peers, [&](const auto& peer) {
    // A peer without a rank may not have heard of this replica, and be electing a nearer leader.
    // It may also be unfit to lead, and then delays the first election until the limit.
    if (is_new && seen.sees_all && peer.second.rank == 0) return false;
    // A peer that has just started may be about to report a higher priority.
    if (!peer.second.is_eligible()) return box_.now() > eligible_since_ + kTick / 2;
    if (priority != peer.second) return priority > peer.second;
    return std::pair(own.code.worker, box_.self) <
           std::pair(status_of(box_.up, peer.first, group_)->code.worker, peer.first);
  });
  return is_best || box_.now() >= defers_until_;
}

void Election::back_off() {
  backoff_until_ = box_.now() + box_.between({}, kTick) * ((1 << campaigns_) - 1);
  campaigns_ = std::min(campaigns_ + 1, kBackoffDoublingsMax);
}

}  // namespace ovid::cluster
