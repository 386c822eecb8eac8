#include "replication/cluster/replica/catch_up.hpp"

#include <algorithm>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/version_gate.hpp"

namespace ovid::cluster {

void restart_snapshot(Context& box, ReplicaStore& store) {
  box.garbage.append(store.abandon_snapshot());
  store.begin_snapshot(box.labels_records() ? box.next_nonzero() : 0);
}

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
  if (next == learner.next()) backlog_max_ = 0;
  const paxos::Slot reachable = std::min(learner.next(), next + backlog_max_);
  if (donor && status_of(box_.up, donor->box, group_)->retained > reachable) better = donor->box;
  if (donor && !better && donor->applied - next > backlog_max_ &&
      cost.exceeds_snapshot(donor->applied - next, applier.state_bytes()) &&
      status_of(box_.up, donor->box, group_)->code.deferred == 0) {
    box_.count_state("snapshot preferred to a costly log");
    better = donor->box;
  }
  if (better) {
    // Installing it erases the older journal, which may hold a part of the recovered backlog.
    const bool covers_backlog =
        next >= recovered_end || status_of(box_.up, *better, group_)->applied >= recovered_end;
    // The journal may lack the slots after a snapshot that ends before the learner's next one.
    if (covers_backlog && box_.now() >= no_snapshot_until_ && may_ask())
      state_.emplace<FetchingSnapshot>(
          box_, *better, Fetch{.group = group_, .receiver = group_, .log_first = learner.next()});
    return;
  }
  if (!donor || next < learner.next() || !may_ask()) return;
  // Decisions keep arriving meanwhile, so only the gap before them is needed.
  const auto known = learner.decided().upper_bound(next);
  const paxos::Slot end =
      known == learner.decided().end() ? donor->applied : std::min(donor->applied, known->first);
  state_.emplace<FetchingLog>(box_, donor->box, Fetch{group_, group_, 0, 0, 0, next, end});
}

std::optional<CatchUp::LogPage> CatchUp::receive(const Chunk& chunk) {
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
  if (auto* download = std::get_if<FetchingSnapshot>(&state_)) {
    if (auto last = download->receive(chunk))
      store_values(*download, *std::move(last), true);
    else if (base::Rope values = download->take_values(); !values.empty())
      store_values(*download, std::move(values), false);
    // After a refusal, the replica must be idle until it asks again, so that it can trim its log.
    drop_failed();
  }
  return {};
}

void CatchUp::store_values(FetchingSnapshot& download, base::Rope values, bool are_last) {
  if (values.empty()) return cancel_snapshot();
  if (!download.is_stored) {
    const auto header = decode<SnapshotHeader>(values.front().view());
    // A donor of an earlier release sends its snapshot even if that ends too early.
    if (!header || header->position.next < download.request().log_first) {
      if (const ReplicaStatus* donor = status_of(box_.up, download.source(), group_))
        no_snapshot_until_ = box_.now() + ReplayCost::of_bytes(donor->bytes);
      return cancel_snapshot();
    }
    restart_snapshot(box_, store_);
    download.is_stored = true;
  }
  store_.add_values(std::move(values), are_last);
  if (are_last) install();
}

void CatchUp::pace() {
  constexpr std::size_t kUnwrittenChunksMax = 8;
  if (auto* download = std::get_if<FetchingSnapshot>(&state_); download && download->is_stored)
    download->set_paused(store_.unwritten_bytes() > kUnwrittenChunksMax * Tuning().chunk_bytes);
}

void CatchUp::check_invariants() const {
  if (const auto* log = std::get_if<FetchingLog>(&state_)) log->check_invariants();
  if (const auto* snapshot = std::get_if<FetchingSnapshot>(&state_)) snapshot->check_invariants();
}

void CatchUp::drop_failed() {
  if (const auto* log = std::get_if<FetchingLog>(&state_); log && log->failed())
    state_.emplace<Idle>();
  if (const auto* snapshot = std::get_if<FetchingSnapshot>(&state_); snapshot && snapshot->failed())
    cancel_snapshot();
}

void CatchUp::cancel_snapshot() {
  const auto* download = std::get_if<FetchingSnapshot>(&state_);
  if (!download) return;
  if (download->is_stored) store_.abandon_snapshot();
  state_.emplace<Idle>();
}

}  // namespace ovid::cluster
