#include "cluster/replica/election.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace ovid::cluster {
namespace {

constexpr base::Duration kElectionTimeout = std::chrono::seconds(1);
/// How long a restarted box may take to connect to a distant voter.
constexpr base::Duration kConnectTimeMax = std::chrono::seconds(2);
/// A planned leader that is farther from a majority would slow down every call of its shard.
constexpr base::Duration kTakeoverRoundTripMax = std::chrono::milliseconds(100);
constexpr int kBackoffDoublingsMax = 3;
/// A replica that lags more would make an election slow.
constexpr paxos::Slot kCandidateLagMax = 64;

}  // namespace

std::uint32_t Election::priority_of(const Candidate& candidate) const {
  const std::vector<BoxNumber>& boxes = box_.latest.groups.at(group_).boxes;
  const auto rank = static_cast<std::uint32_t>(boxes.end() - std::ranges::find(boxes, box_.self));
  return (candidate.campaigning ? 128U : 0U) + (candidate.warm ? 64U : 0U) +
         (candidate.led_last ? 32U : 0U) + rank + kLowestReadyPriority;
}

bool Election::is_preferred() const {
  return box_.latest.groups.at(group_).prefers_leader_on(box_.self) && !box_.latest.change &&
         !box_.stopping;
}

void Election::postpone() {
  latest_ = box_.now() + box_.between(kElectionTimeout, 2 * kElectionTimeout) * (1 << campaigns_);
}

/// Unless the healthier voters are a majority, every commit and every election needs a slow disk
/// anyway. A leader waits a little, because disks that slow down together are not noticed together.
bool Election::yields_to_disks(const ReplicaStatus& own, std::size_t healthier) {
  const bool is_worse = 2 * healthier > own.voters.size();
  worse_since_ = is_worse ? std::min(worse_since_, box_.now()) : base::kNever;
  return is_worse && (!own.leads || box_.now() > worse_since_ + kElectionTimeout);
}

bool Election::has_staying_majority(const ReplicaStatus& own) const {
  const auto staying = std::ranges::count_if(own.voters, [this](const auto& voter) {
    const ReplicaStatus* status = status_of(box_.up, voter.first, group_);
    return status && status->id == voter.second && !is_stopping(box_.up, voter.first);
  });
  return 2 * staying > std::ssize(own.voters);
}

bool Election::awaits_successor(const ReplicaStatus& own) const {
  bool has_candidate = false;
  for (const auto& [box, id] : own.voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->id != id || is_stopping(box_.up, box)) continue;
    has_candidate |= peer->is_ready();
  }
  return has_candidate && has_staying_majority(own) &&
         leader_of(box_.up, group_).value_or(box_.self) == box_.self;
}

Election::Action Election::review(ReplicaStatus& own, const Candidate& candidate) {
  std::map<BoxNumber, const ReplicaStatus*> peers;
  bool lags = false;
  bool has_leader = own.leads;
  bool leader_stops = false;
  std::size_t healthier = 0;  // voters with a better disk that can lead at once
  own.follows = false;
  for (const auto& [box, id] : own.voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->id != id) continue;
    peers[box] = peer;
    (is_stopping(box_.up, box) ? leader_stops : own.follows) |= peer->leads;
    has_leader |= own.follows || peer->follows;
    lags |= peer->applied > own.applied + kCandidateLagMax;
    if (peer->is_ready() && box_.up.at(box).disk < box_.up.at(box_.self).disk) ++healthier;
  }
  const bool stands_back = yields_to_disks(own, healthier);
  const bool eligible = candidate.fit && !stands_back && own.votes(box_.self) &&
                        2 * (peers.size() + 1) > own.voters.size();
  own.priority = !eligible ? 0 : lags || box_.stopping ? 1 : priority_of(candidate);
  // A box that keeps restarting would otherwise win every election and never serve a distant voter.
  if (peers.size() + 1 < own.voters.size() && box_.now() < started_at_ + kConnectTimeMax)
    own.priority = std::min(own.priority, kLowestReadyPriority);
  // A stopping leader goes on until a better voter deposes it, if the group can do without it.
  has_leader |= leader_stops && (!own.is_ready() || !has_staying_majority(own));

  eligible_since_ = eligible ? std::min(eligible_since_, box_.now()) : base::kNever;
  const bool new_ballot = std::exchange(ballot_, own.ballot) != own.ballot;
  if (own.leads || own.follows) {
    campaigns_ = 0;
    earliest_ = {};
  }
  if (has_leader || new_ballot || !eligible || latest_ == base::kNever) postpone();
  if (new_ballot || lags || !own.follows || peers.size() + 1 < own.voters.size())
    steady_since_ = box_.now();
  if (!eligible) return candidate.campaigning ? Action::Resign : Action::None;
  if (candidate.campaigning || box_.now() < earliest_) return Action::None;

  const bool is_best = std::ranges::all_of(peers, [&](const auto& peer) {
    // A peer that has just started may be about to report a higher priority.
    if (peer.second->priority == 0) return box_.now() > eligible_since_ + kTick / 2;
    return std::pair(own.priority, peer.first) > std::pair(peer.second->priority, box_.self);
  });
  // A working leader is deposed only for the planned one, and only while that costs no restart.
  const bool takes_over = candidate.warm && is_preferred() &&
                          box_.now() > steady_since_ + kElectionTimeout &&
                          box_.clocks.replies_within(own.voters, kTakeoverRoundTripMax);
  // The best candidate goes first. The others follow later, because it may not get through.
  const bool fills_vacancy = is_best || box_.now() >= latest_;
  if (!(has_leader ? takes_over : fills_vacancy)) return Action::None;
  earliest_ = box_.now() + box_.between({}, kTick) * ((1 << campaigns_) - 1);
  campaigns_ = std::min(campaigns_ + 1, kBackoffDoublingsMax);
  return Action::Campaign;
}

}  // namespace ovid::cluster
