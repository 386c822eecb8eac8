#include "replication/cluster/replica/failback.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::cluster {
namespace {

/// A leader that is farther from a majority would slow down every call of its group.
constexpr base::Duration kNearRoundTripMax = std::chrono::milliseconds(100);
/// A busy follower has a backlog now and then, so a shorter gap does not interrupt its bid.
constexpr base::Duration kBidGapMax = std::chrono::milliseconds(500);
constexpr base::Duration kSettlingTimeMax = std::chrono::hours(1);
/// The earlier failures of a box no longer count once it has led for this long.
constexpr base::Duration kStableTerm = std::chrono::minutes(10);

}  // namespace

void Failback::review(ReplicaStatus& own) {
  update_settling_times(own);
  own.bid = bid_of(own);
  own.successor = choose_successor(own);
  base::check(own.leads ? !own.bid : !own.successor, "followers bid, and the leader chooses");
}

bool Failback::is_successor(const ReplicaStatus& own) const {
  const ReplicaStatus* leader = status_of(box_.up, own.ballot.leader.value, group_);
  return own.bid && leader && leader->ballot == own.ballot && leader->successor == box_.self;
}

bool Failback::is_in_leader_zone(BoxNumber box) const {
  const Spec& spec = box_.latest.spec;
  const auto wanted = spec.leader_zones.find(box_.latest.groups.at(group_).agent);
  if (wanted == spec.leader_zones.end()) return false;
  const auto zone = spec.zones.find(box_.latest.box_name(box));
  return zone != spec.zones.end() && zone->second == wanted->second;
}

int Failback::preference_of(BoxNumber box) const {
  const std::vector<BoxNumber>& boxes = box_.latest.groups.at(group_).boxes;
  return (is_in_leader_zone(box) ? 2 : 0) + (!boxes.empty() && boxes.front() == box ? 1 : 0);
}

/// An agent without volatile state resumes from what it has saved, but other code may fail at that.
bool Failback::leads_without_restart(const ReplicaStatus& own, const ReplicaStatus& leader) const {
  const std::string& agent = box_.latest.groups.at(group_).agent;
  if (agent == kController || ElectionPriority::from_wire(own.priority).warm) return true;
  const auto spec = box_.latest.spec.agents.find(agent);
  return spec != box_.latest.spec.agents.end() && own.code.hash == leader.code.hash &&
         !box_.settings.find_kind(spec->second.type)->traits.volatile_state;
}

std::optional<LeaderBid> Failback::bid_of(const ReplicaStatus& own) const {
  const BoxNumber leader = own.ballot.leader.value;
  const ReplicaStatus* status = status_of(box_.up, leader, group_);
  if (own.leads || !status || !status->leads || preference_of(box_.self) <= preference_of(leader))
    return std::nullopt;
  const bool is_fit = own.is_ready() && own.cause == Cause::None &&
                      own.code.worker != WorkerState::Unavailable &&
                      box_.up.at(box_.self).disk <= box_.up.at(leader).disk;
  if (!is_fit || !leads_without_restart(own, *status)) return std::nullopt;
  LeaderBid bid{box_.clocks.replies_within(own.voters, kNearRoundTripMax)};
  for (const auto& [name, box] : box_.latest.spec.boxes)
    if (!box_.up.contains(box)) bid.unreached.insert(box);
  return bid;
}

/// Each failback doubles the wait for the next one, whatever ends the term in between. A planned
/// restart clears the record, so an operator who has repaired a box need not wait.
void Failback::update_settling_times(const ReplicaStatus& own) {
  const base::Duration usual = box_.settings.tuning.settling_time;
  const BoxNumber leader = own.ballot.leader.value;
  if (std::exchange(ballot_, own.ballot) != own.ballot) {
    ballot_since_ = box_.now();
    if (std::exchange(named_, std::nullopt) == leader) {
      base::Duration& time = voters_[leader].settling_time;
      time = std::clamp(2 * time, usual, kSettlingTimeMax);
    }
  }
  const ReplicaStatus* status = status_of(box_.up, leader, group_);
  if (status && status->successor) named_ = status->successor;
  if (status && status->leads && box_.now() > ballot_since_ + kStableTerm) voters_.erase(leader);
  std::erase_if(voters_, [&](const auto& each) { return !own.voters.contains(each.first); });
  for (const auto& [box, id] : own.voters) {
    Voter& voter = voters_[box];
    const std::uint64_t incarnation = box_.up.contains(box) ? box_.up.at(box).stamp.incarnation : 0;
    if (is_leaving(box_.up, box))
      voter = {usual};
    else if (incarnation == 0 || voter.incarnation.value_or(incarnation) != incarnation)
      voter = {std::max(voter.settling_time, usual)};
    voter.incarnation = incarnation;
  }
}

/// The successor must reach every box that this leader serves.
bool Failback::has_good_bid(const ReplicaStatus& own, BoxNumber box) const {
  const ReplicaStatus* peer = status_of(box_.up, box, group_);
  if (!peer || !peer->bid || preference_of(box) <= preference_of(box_.self)) return false;
  const auto is_served = [this](BoxNumber other) { return box_.up.contains(other); };
  if (std::ranges::any_of(peer->bid->unreached, is_served)) return false;
  if (is_in_leader_zone(box) && !is_in_leader_zone(box_.self)) return true;
  // While its neighbor is down, a leader is distant only for the moment.
  const bool is_distant = std::ranges::all_of(boxes_of(own.voters), is_served) &&
                          !box_.clocks.replies_within(own.voters, kNearRoundTripMax);
  return peer->bid->is_near || is_distant;
}

/// A former leader finishes its running tasks, unless the application does not drain.
bool Failback::would_repeat_tasks() const {
  const ReplicaStatus* reported = status_of(box_.up, box_.self, group_);
  if (!reported || !reported->keyed || reported->keyed->tasks == reported->keyed->parked_tasks)
    return false;
  const AgentSpec& agent = box_.latest.spec.agents.at(box_.latest.groups.at(group_).agent);
  return box_.latest.level < agent::kDrainLevel ||
         drain_time_of(agent.attributes) == base::Duration();
}

std::optional<BoxNumber> Failback::choose_successor(const ReplicaStatus& own) {
  const base::Time now = box_.now();
  std::optional<BoxNumber> best;
  for (auto& [box, voter] : voters_) {
    if (!own.leads || !has_good_bid(own, box)) {
      if (!own.leads || now > voter.last_bid_at + kBidGapMax) voter.bids_since = base::kNever;
      continue;
    }
    voter.last_bid_at = now;
    voter.bids_since = std::min(voter.bids_since, now);
    const bool has_settled = now >= voter.bids_since + voter.settling_time;
    if (has_settled && (!best || preference_of(box) > preference_of(*best))) best = box;
  }
  if (!best || box_.latest.change || !own.is_ready() || would_repeat_tasks()) return std::nullopt;
  if (own.successor != best) box_.count_state("leadership offered to a preferred box");
  return best;
}

}  // namespace ovid::cluster
