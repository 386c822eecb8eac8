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
/// A compaction copies a segment before it removes it, and the journals grow meanwhile.
constexpr std::uint64_t kPurgeReserveBytes = std::uint64_t{24} << 20;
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
}

void Purger::work() {
  if (box_.stopping) return;
  if (state_ == State::Snapshotting) take_snapshots();
  if (state_ == State::Compacting) compact();
}

void Purger::begin(bool is_requested) {
  base::check(goals_.empty(), "a purge leaves no replica out");
  state_ = State::Settling;
  ++round_;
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
  if (obstacle_.empty() || box_.now() >= settle_until_) state_ = State::Snapshotting;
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

bool Purger::has_room_for(std::uint64_t state_bytes) {
  const std::uint64_t needed = state_bytes + state_bytes / 2 + kPurgeReserveBytes;
  if (!free_space_ || free_space_() >= needed) return true;
  obstacle_ = fmt::format("its disk needs {} MiB of free space", (needed >> 20) + 1);
  return false;
}

/// The replicas take turns, so that their snapshots do not crowd out the journals.
void Purger::take_snapshots() {
  for (const auto& [group, replica] : replicas_.all())
    if (replica.is_purging()) return;
  while (!goals_.empty()) {
    const GroupId group = goals_.extract(goals_.begin()).key();
    Replica* replica = replicas_.find(group);
    if (!replica || !replica->needs_purge()) continue;
    // A replica that is loading does not know yet how much room its snapshot needs.
    const Applier* applier = replica->applier();
    if (!applier) obstacle_ = "its replica of " + box_.latest.group_name(group) + " is behind";
    if (!applier || !has_room_for(applier->state_bytes())) continue;
    replica->begin_purge();
    has_obsolete_values_ = true;
    return;
  }
  if (!has_obsolete_values_ && purged_layout_ == box_.latest.version) return finish();
  if (!has_room_for(0)) return finish();
  state_ = State::Compacting;
  has_obsolete_values_ = false;
  mark_ = box_.platform->written();
  is_compaction_begun_ = false;
}

void Purger::compact() {
  if (box_.platform->durable() < mark_) return;
  if (box_.platform->purge(mark_)) return finish();
  if (!std::exchange(is_compaction_begun_, true)) box_.platform->replace(kProbeStream, {});
}

void Purger::finish() {
  if (!obstacle_.empty())
    box_.perform(
        agent::Note{base::Severity::Warning, "this box's purge is incomplete: " + obstacle_});
  else if (state_ == State::Compacting)
    box_.perform(agent::Note{base::Severity::Info, "purged deleted data from the disk"});
  // A box may stay down for days, and each retry rewrites the shards that are in use.
  if (const base::Time retry = box_.now() + box_.settings.tuning.purge_interval / 4;
      !obstacle_.empty() && retry < due_at_)
    due_at_ = retry;
  state_ = State::Idle;
  for (Requested& each : requests_)
    if (each.round == round_) each.status = {true, obstacle_};
}

}  // namespace ovid::cluster
