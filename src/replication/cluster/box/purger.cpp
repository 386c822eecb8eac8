#include "replication/cluster/box/purger.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "replication/cluster/box/disk_monitor.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kPurgeRequestsMax = 64;
/// The free space of a disk stands still while a box compacts it. A purge waits this long for a
/// change, and a second more for each so many bytes of its own box.
constexpr base::Duration kRoomPatienceMin = std::chrono::seconds(10);
constexpr std::uint64_t kCompactedBytesPerSecond = std::uint64_t{16} << 20;
/// A purge then goes on, so that one missing box does not keep all deleted data on this disk.
constexpr base::Duration kPurgeSettleTimeout = std::chrono::seconds(10);

/// A process does not know when its directory was last purged, so it begins after a 24th to a 12th
/// of the interval. Boxes that start together thus purge at different times.
base::Duration first_purge_delay(const Context& box) {
  const auto percent = static_cast<int>(base::text_hash("purge", box.incarnation) % 100);
  return box.settings.tuning.purge_interval / 24 * (100 + percent) / 100;
}

}  // namespace

PurgeStatus Purger::request(std::uint64_t token) {
  const auto known = std::ranges::find(requests_, token, &Requested::token);
  if (known != requests_.end()) return known->status;
  if (requests_.size() == kPurgeRequestsMax) requests_.pop_front();
  requests_.push_back({token, round_ + 1});
  return {};
}

void Purger::receive(const ReleaseResults& release) {
  if (!box_.latest.groups.contains(release.group)) return;
  if (release.caller == box_.self) return router_.ensure_forwarder(release.group).acknowledge();
  // The entry has another incarnation, so it replaces the session as a restart of that box would.
  if (Term* term = replicas_.term(release.group); term && is_removed(release.caller)) {
    const Requests empty{release.group, release.caller};
    term->receive(empty, tagged(empty));
  }
}

bool Purger::is_removed(BoxNumber box) const {
  return !box_.up.contains(box) && !box_.latest.spec.boxes.contains(box_.latest.box_name(box));
}

void Purger::tick() {
  if (box_.latest.grid == 0 || box_.stopping || box_.settings.levels.max < agent::kPurgeLevel)
    return;
  if (!due_at_) due_at_ = box_.now() + first_purge_delay(box_);
  const bool is_requested = !requests_.empty() && requests_.back().round > round_;
  if (state_ == State::Idle && (is_requested || box_.now() >= *due_at_)) begin(is_requested);
  if (state_ == State::Settling) settle();
  if (state_ == State::Idle) reclaim();
}

void Purger::work() {
  if (box_.stopping) return;
  if (state_ == State::Snapshotting) await_snapshot();
  if (state_ == State::Choosing) choose();
  if (state_ == State::Compacting || state_ == State::Reclaiming) compact();
}

void Purger::check_invariants() const {
  const bool has_ended = state_ == State::Idle || state_ == State::Reclaiming;
  base::check(!has_ended || goals_.empty(), "a purge that has ended has no goal");
  base::check(!has_ended || !obstacle_.empty() || !has_obsolete_values_,
              "a purge succeeds only after it has compacted what it made obsolete");
  if (state_ == State::Snapshotting)
    base::check(goals_.contains(snapshotting_) && has_obsolete_values_,
                "a snapshot serves a goal, and needs a compaction");
  if (state_ == State::Compacting)
    base::check(has_compacted_ && !has_obsolete_values_ && mark_ <= box_.platform->written(),
                "a compaction covers all snapshots so far");
  for (const auto& [group, replica] : replicas_.all())
    base::check(!replica.is_purging() || (state_ == State::Snapshotting && group == snapshotting_),
                "the replicas of a box are purged one at a time");
  if (requests_.empty()) return;
  const Requested& last = requests_.back();
  base::check(last.round <= round_ + 1 &&
                  last.status.has_ended == (last.round < round_ + (has_ended ? 1 : 0)),
              "a request is answered when the first purge after it ends");
}

void Purger::begin(bool is_requested) {
  state_ = State::Settling;
  ++round_;
  wait_ = {};
  give_way_at_ = box_.now() + kRoomPatienceMin / 2;
  has_compacted_ = false;
  // A request does not move the schedule, because all boxes get it at the same time.
  if (box_.now() >= due_at_) due_at_ = box_.now() + box_.settings.tuning.purge_interval;
  settle_until_ = box_.now() + kPurgeSettleTimeout;
  has_obsolete_values_ |= std::exchange(purged_layout_, box_.latest.version) != box_.latest.version;
  for (const auto& [group, replica] : replicas_.all()) {
    if (group == box_.latest.controller() || !box_.latest.groups.at(group).is_durable()) continue;
    // Without a request nothing is logged, or else idle boxes would cause each other's snapshots.
    goals_[group] = {replica.accepted_end(),
                     is_requested ? router_.ensure_forwarder(group).begin_attempt() : 0};
  }
}

void Purger::settle() {
  obstacle_.clear();
  for (auto& [group, goal] : goals_)
    if (Replica* replica = replicas_.find(group))
      if (const base::Error lack = pursue(group, *replica, goal); lack && obstacle_.empty())
        obstacle_ = lack.text();
  if (obstacle_.empty() || box_.now() >= settle_until_) state_ = State::Choosing;
}

bool Purger::has_caught_up(const Applier& applier, const Goal& goal) const {
  const MachineState& state = applier.machine().state();
  if (applier.executed() < goal.slot || applier.is_deferring() || !state.obsolete.empty() ||
      applier.configured() < purged_layout_)
    return false;
  const auto own = state.calls.sessions().find(box_.self);
  return goal.attempt == 0 ||
         (own != state.calls.sessions().end() && own->second.incarnation == box_.incarnation &&
          own->second.attempt >= goal.attempt);
}

base::Error Purger::pursue(GroupId group, const Replica& replica, Goal& goal) {
  const std::string name = box_.latest.group_name(group);
  const Applier* applier = replica.applier();
  if (!applier || !has_caught_up(*applier, goal)) {
    router_.ensure_forwarder(group).acknowledge();
    return base::Error(leader_of(box_.up, group) ? "its replica of " + name + " is behind"
                                                 : "it reaches no leader of " + name);
  }
  const auto& sessions = applier->machine().state().calls.sessions();
  if (!goal.results) {
    goal.results.emplace();
    for (const auto& [caller, session] : sessions)
      goal.results->emplace(caller, ResultId(session.id, session.executed));
  }
  base::Error lack;
  for (const auto& [caller, session] : sessions) {
    const auto oldest =
        std::ranges::min_element(session.results, {}, [](const auto& each) { return each.first; });
    if (oldest == session.results.end() ||
        ResultId(session.id, oldest->first) > (*goal.results)[caller])
      continue;
    ask_for_release(group, caller);
    lack = base::Error(
        fmt::format("{} keeps its last replies to box {}, which has not acknowledged them", name,
                    box_.latest.box_name(caller)));
  }
  return lack;
}

void Purger::ask_for_release(GroupId group, BoxNumber caller) {
  const auto to = is_removed(caller) ? leader_of(box_.up, group) : std::optional(caller);
  if (to && box_.up.contains(*to) && box_.up.at(*to).levels.max >= agent::kPurgeLevel)
    box_.post(*to, tagged(ReleaseResults{group, caller}));
}

/// The replicas take turns, so that their snapshots do not crowd out the journals.
void Purger::choose() {
  // Clients go on writing, so a purge frees what it has taken once that exceeds what is left.
  if (room_.leftover_bytes() > room_.bytes() && room_.fits_compaction())
    return begin_compaction(State::Compacting);
  std::uint64_t needed = offer_room();
  if (needed == 0 && !goals_.empty()) return;
  if (goals_.empty() && !has_obsolete_values_ && purged_layout_ == box_.latest.version)
    return finish();
  if (room_.leftover_bytes() && room_.fits_compaction()) return begin_compaction(State::Compacting);
  const bool has_expired = wait_.has_expired(box_.now(), patience());
  // As a last resort, the obsolete values of ordinary writes may make room for a snapshot.
  if (const std::uint64_t least = SnapshotRoom::needed_for(0);
      (goals_.empty() || (has_expired && !has_compacted_)) && room_.bytes() >= least) {
    if (has_expired ? room_.extend_reserve() : claim_room()) begin_compaction(State::Compacting);
    return;
  }
  needed = std::max(needed, SnapshotRoom::advised_for(0));
  wait_.record_shortage(room_.bytes(), box_.now());
  if (!has_expired) return;
  obstacle_ = fmt::format("its disk needs {} MiB of free space", (needed >> 20) + 1);
  if (wait_.is_exhausted()) obstacle_ += ", which other writers keep taking";
  goals_.clear();
  finish();
}

std::uint64_t Purger::offer_room() {
  std::uint64_t largest = 0;
  for (auto goal = goals_.begin(); goal != goals_.end();) {
    const GroupId group = (goal++)->first;
    Replica* replica = replicas_.find(group);
    const bool needs_purge = replica && replica->needs_purge();
    // A replica that is loading does not know yet how much room its snapshot needs.
    if (needs_purge && !replica->applier())
      obstacle_ = "its replica of " + box_.latest.group_name(group) + " is behind";
    if (!needs_purge || !replica->applier()) {
      goals_.erase(group);
      continue;
    }
    const std::uint64_t bytes =
        std::max(replica->applier()->state_bytes(), goals_.at(group).abandoned_bytes);
    largest = std::max(largest, SnapshotRoom::advised_for(bytes));
    if (room_.bytes() < SnapshotRoom::needed_for(bytes) || wait_.is_exhausted()) continue;
    if (!claim_room()) return 0;
    replica->begin_purge();
    state_ = State::Snapshotting;
    snapshotting_ = group;
    has_obsolete_values_ = true;
    return 0;
  }
  return largest;
}

bool Purger::claim_room() {
  return wait_.takes_room(box_) && room_.extend_reserve();
}

std::uint64_t Purger::state_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [group, replica] : replicas_.all())
    if (const Applier* applier = replica.applier()) bytes += applier->state_bytes();
  return bytes;
}

base::Duration Purger::patience() const {
  return kRoomPatienceMin +
         std::chrono::seconds(static_cast<std::int64_t>(state_bytes() / kCompactedBytesPerSecond));
}

void Purger::await_snapshot() {
  const Replica* replica = replicas_.find(snapshotting_);
  if (replica && replica->is_purging()) return room_.keep_reserve();
  state_ = State::Choosing;
  if (!replica || replica->purge() == Replica::Purge::Written) {
    goals_.erase(snapshotting_);
    wait_ = {};
  } else if (replica->purge() == Replica::Purge::Abandoned) {
    goals_.at(snapshotting_).abandoned_bytes = replica->snapshot_bytes();
    wait_.give_way(box_.now());
    if (room_.leftover_bytes() && room_.fits_compaction()) begin_compaction(State::Compacting);
  }
}

/// A crash or an ordinary snapshot may have left an unfinished one. On a disk with enough room, the
/// store frees it in due course.
void Purger::reclaim() {
  const auto leftover = room_.leftover_bytes();
  if (leftover && room_.fits_compaction() &&
      room_.bytes() < SnapshotRoom::needed_for(state_bytes() + *leftover))
    begin_compaction(State::Reclaiming);
}

void Purger::begin_compaction(State state) {
  state_ = state;
  room_.clear_leftovers();
  mark_ = box_.platform->written();
  is_compaction_begun_ = false;
  if (state == State::Reclaiming) return;
  has_compacted_ = true;
  has_obsolete_values_ = false;
}

void Purger::compact() {
  room_.keep_reserve();
  if (box_.platform->durable() < mark_) return;
  if (!box_.platform->purge(mark_)) {
    if (!std::exchange(is_compaction_begun_, true)) box_.platform->replace(kProbeStream, {});
  } else if (state_ == State::Reclaiming) {
    state_ = State::Idle;
  } else if (goals_.empty()) {
    finish();
  } else {
    state_ = State::Choosing;
    // Other boxes would lose patience with a purge of many replicas.
    if (box_.now() < give_way_at_) return;
    give_way_at_ = box_.now() + kRoomPatienceMin / 2;
    room_.release_reserve();
    wait_.give_way(box_.now());
  }
}

void Purger::finish() {
  if (!obstacle_.empty())
    box_.perform(
        agent::Note{base::Severity::Warning, "this box's purge is incomplete: " + obstacle_});
  else if (has_compacted_)
    box_.perform(agent::Note{base::Severity::Info, "purged deleted data from the disk"});
  // A box may stay down for days, and each retry rewrites the shards that are in use.
  if (const base::Time retry = box_.now() + box_.settings.tuning.purge_interval / 4;
      !obstacle_.empty() && retry < due_at_)
    due_at_ = retry;
  state_ = State::Idle;
  room_.release_reserve();
  for (Requested& each : requests_)
    if (each.round == round_) each.status = {true, obstacle_};
}

}  // namespace ovid::cluster
