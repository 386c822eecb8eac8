#include "replication/cluster/replica/log_tail.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kSlotOverheadBytes = 128;
constexpr std::size_t kControllerLogBytes = std::size_t{512} << 10;
/// A replica keeps one byte of log for so many bytes of state.
constexpr std::size_t kStateBytesPerLogByte = 10;
constexpr paxos::Slot kTrimmedSlotsMax = 1024;

bool has_peers(const GroupPlan& plan) {
  return plan.boxes.size() + plan.leaving.size() > 1;
}

}  // namespace

std::size_t log_limit(const GroupPlan& plan, std::size_t tuned_bytes) {
  return plan.agent == kController ? std::min(tuned_bytes, kControllerLogBytes) : tuned_bytes;
}

void LogTail::add(std::size_t bytes, std::uint64_t digest) {
  positions_.push_back({bytes + kSlotOverheadBytes, digest});
  bytes_ += positions_.back().bytes;
}

/// The shards of a box share Tuning::retained_bytes, so that many small ones need little memory.
std::size_t LogTail::least_limit() {
  if (std::exchange(counted_in_, box_.latest.version) != box_.latest.version) {
    shards_ = 1;
    for (const auto& [group, plan] : box_.latest.groups)
      if (group != group_ && plan.agent != kController && plan.is_on(box_.self) && has_peers(plan))
        ++shards_;
  }
  const GroupPlan& plan = box_.latest.groups.at(group_);
  const std::size_t limit = log_limit(plan, box_.settings.tuning.retained_bytes);
  return plan.agent == kController ? limit : limit / shards_;
}

void LogTail::trim(Sizes sizes) {
  const auto [state_bytes, unsent_bytes] = sizes;
  const GroupPlan& plan = box_.latest.groups.at(group_);
  const std::size_t limit =
      has_peers(plan) ? std::max(least_limit(), state_bytes / kStateBytesPerLogByte) : 0;
  if (bytes_ <= limit) return;
  paxos::Slot needed = first_ + positions_.size();
  const ReplicaStatus* own = status_of(box_.up, box_.self, group_);
  for (const BoxNumber box : plan.hosts()) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (!peer || box == box_.self) continue;
    // A follower that needs a snapshot collects the decisions after it by itself.
    if (own && peer->applied < first_ && peer->follows && peer->epoch == own->epoch) continue;
    needed = std::min(needed, peer->applied);
  }
  // A log that grows faster than a snapshot is sent would exceed the state's size in the end, too.
  const std::size_t spare_bytes =
      state_bytes - std::min(state_bytes, unsent_bytes) + Tuning().retained_bytes;
  const paxos::Slot last = first_ + kTrimmedSlotsMax;
  for (; first_ < last && bytes_ > limit + (first_ < needed ? 0 : spare_bytes); ++first_) {
    base::check(first_ < end(), "only applied slots are trimmed");
    positions_.pop_front();
    bytes_ -= positions_.front().bytes;
  }
}

std::optional<BoxNumber> LogTail::compare(const Voters& voters, const CodeStatus& own) {
  const auto comparable = [&](BoxNumber box) -> const ReplicaStatus* {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    return peer && peer->code.lineage == own.lineage && peer->code.deferred == 0 &&
                   own.deferred == 0
               ? peer
               : nullptr;
  };
  std::optional<BoxNumber> differing;
  std::erase_if(agrees_, [&](const auto& each) {
    return !voters.contains(each.first) || !comparable(each.first);
  });
  for (const auto& [box, id] : voters) {
    const ReplicaStatus* peer = comparable(box);
    if (box == box_.self || !peer || peer->applied < first_ ||
        peer->applied - first_ >= positions_.size())
      continue;
    const bool agrees = positions_[peer->applied - first_].digest == peer->digest;
    // A disagreement keeps the slot at which it was first seen.
    if (!agrees && agrees_.contains(box) && !agrees_[box].second) continue;
    agrees_[box] = {peer->applied, agrees};
    if (!agrees) differing = box;
  }
  return differing;
}

bool LogTail::differs_from(const ReplicaStatus& peer) const {
  return peer.applied >= first_ && peer.applied <= end() &&
         positions_[peer.applied - first_].digest != peer.digest;
}

/// Only agreement beyond the point of a known disagreement counts.
bool LogTail::confirmed(const Voters& voters) const {
  paxos::Slot disputed = 0;
  for (const auto& [box, last] : agrees_)
    if (!last.second) disputed = std::max(disputed, last.first);
  std::size_t agreeing = 1;
  for (const auto& [box, last] : agrees_) agreeing += last.second && last.first >= disputed ? 1 : 0;
  return disputed > 0 && 2 * agreeing > voters.size();
}

std::optional<BoxNumber> LogTail::outvoted_by() const {
  for (const auto& [box, last] : agrees_)
    if (const ReplicaStatus* peer = status_of(box_.up, box, group_);
        peer && !last.second && peer->confirmed)
      return box;
  return std::nullopt;
}

}  // namespace ovid::cluster
