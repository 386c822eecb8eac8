#include "replication/cluster/replica/catch_up.hpp"

#include <algorithm>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/version_gate.hpp"

namespace ovid::cluster {

/// Prefers a peer whose log suffices, and then the most advanced one.
std::optional<CatchUp::Donor> CatchUp::best_donor(const Applier* applier) const {
  const paxos::Slot next = applier ? applier->position().next : 0;
  std::optional<Donor> best;
  for (const BoxNumber box : box_.latest.groups.at(group_).hosts()) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->epoch == 0 || peer->applied <= next) continue;
    const bool has_log = peer->retained <= next;
    if (!has_log && applier && VersionGate::is_setback(*applier, *peer)) continue;
    if (!best || std::pair(has_log, peer->applied) > std::pair(best->has_log, best->applied))
      best = {box, peer->applied, has_log};
  }
  return best;
}

bool CatchUp::may_ask() {
  base::check(is_idle(), "a replica fetches one thing at a time");
  return !std::exchange(has_asked_, true);
}

void CatchUp::start() {
  if (const auto donor = best_donor(nullptr); donor && may_ask())
    state_.emplace<FetchingSnapshot>(box_, donor->box, Fetch{group_, group_});
}

void CatchUp::start(const Applier& applier, const paxos::Learner& learner, const ReplayCost& cost,
                    std::optional<BoxNumber> better, paxos::Slot recovered_end) {
  const paxos::Slot next = applier.position().next;
  const std::optional<Donor> donor = best_donor(&applier);
  if (donor && !donor->has_log) better = donor->box;
  if (donor && !better && cost.exceeds_snapshot(donor->applied - next, applier.state_bytes()) &&
      status_of(box_.up, donor->box, group_)->code.deferred == 0) {
    box_.count_state("snapshot preferred to a costly log");
    better = donor->box;
  }
  if (better) {
    // Installing it erases the older journal, which may hold a part of the recovered backlog.
    const bool covers_backlog =
        next >= recovered_end || status_of(box_.up, *better, group_)->applied >= recovered_end;
    if (covers_backlog && may_ask())
      state_.emplace<FetchingSnapshot>(box_, *better, Fetch{group_, group_}).oldest =
          learner.next();
    return;
  }
  if (!donor || next < learner.next() || !may_ask()) return;
  // Decisions keep arriving meanwhile, so only the gap before them is needed.
  const auto known = learner.decided().upper_bound(next);
  const paxos::Slot end =
      known == learner.decided().end() ? donor->applied : std::min(donor->applied, known->first);
  state_.emplace<FetchingLog>(box_, donor->box, Fetch{group_, group_, 0, 0, 0, next, end});
}

CatchUp::Received CatchUp::receive(const Chunk& chunk) {
  if (auto* download = std::get_if<FetchingLog>(&state_)) {
    auto commands = download->receive(chunk);
    if (!commands) return {};
    const Fetch& request = download->request();
    const bool has_more =
        !commands->empty() && request.log_first + commands->size() != request.log_end;
    LogPage page{download->source(), request.log_first, *std::move(commands), has_more};
    state_.emplace<Idle>();
    return page;
  }
  auto* download = std::get_if<FetchingSnapshot>(&state_);
  auto snapshot = download ? download->receive(chunk) : std::nullopt;
  if (!snapshot) return {};
  const paxos::Slot oldest = download->oldest;
  state_.emplace<Idle>();
  const auto header =
      snapshot->empty() ? std::nullopt : decode<SnapshotHeader>(snapshot->front().view());
  if (!header || header->position.next < oldest) return {};
  install(*snapshot);
  return *std::move(snapshot);
}

void CatchUp::drop_failed() {
  const Download* download = std::get_if<FetchingLog>(&state_);
  if (!download) download = std::get_if<FetchingSnapshot>(&state_);
  if (download && download->failed()) state_.emplace<Idle>();
}

void CatchUp::cancel_snapshot() {
  if (is_fetching_snapshot()) state_.emplace<Idle>();
}

base::Rope CatchUp::take_installed() {
  base::Rope snapshot = std::move(std::get<Installing>(state_).snapshot);
  state_.emplace<Idle>();
  return snapshot;
}

}  // namespace ovid::cluster
