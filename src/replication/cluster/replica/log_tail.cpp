#include "replication/cluster/replica/log_tail.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kSlotOverheadBytes = 128;
constexpr std::size_t kControllerLogBytes = std::size_t{512} << 10;

}  // namespace

std::size_t log_limit(const GroupPlan& plan, std::size_t tuned_bytes) {
  return plan.agent == kController ? std::min(tuned_bytes, kControllerLogBytes) : tuned_bytes;
}

void LogTail::add(std::size_t bytes, std::uint64_t digest) {
  positions_.push_back({bytes + kSlotOverheadBytes, digest});
  bytes_ += positions_.back().bytes;
}

void LogTail::trim(std::size_t spare_bytes) {
  const GroupPlan& plan = box_.latest.groups.at(group_);
  const bool has_peers = plan.boxes.size() + plan.leaving.size() > 1;
  const std::size_t limit = has_peers ? log_limit(plan, box_.settings.tuning.retained_bytes) : 0;
  if (bytes_ <= limit) return;
  paxos::Slot needed = first_ + positions_.size();
  for (const BoxNumber box : plan.hosts())
    if (const ReplicaStatus* peer = status_of(box_.up, box, group_); peer && box != box_.self)
      needed = std::min(needed, peer->applied);
  for (; bytes_ > limit + (first_ < needed ? 0 : spare_bytes); ++first_) {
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
