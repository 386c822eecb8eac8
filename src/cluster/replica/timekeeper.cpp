#include "cluster/replica/timekeeper.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ovid::cluster {
namespace {

/// So long after a call has asked for the time, every batch gets a round.
constexpr base::Duration kInUseFor = std::chrono::seconds(5);
/// Otherwise batches share a timestamp for so long. A step that asks then costs the group that
/// much of its elapsed time.
constexpr base::Duration kTimestampReuse = std::chrono::milliseconds(50);
constexpr base::Duration kWallStepMin = std::chrono::seconds(1);

}  // namespace

void Timekeeper::expect_use() {
  in_use_until_ = box_.now() + kInUseFor;
}

agent::StepTime Timekeeper::estimate() const {
  return majority_time(state().timestamp, box_.clocks.latest(), voters());
}

/// An idle group renews its anchors after a voter has restarted, or the wall clocks have been set
/// forward. Otherwise a failover could lose the idle time, or a restart could count the step.
void Timekeeper::tick() {
  if (!std::exchange(is_idle_, true) || !state().uses_time) return;
  const Timestamp& logged = state().timestamp;
  std::uint64_t unanchored = 0;
  for (const auto& [box, reading] : box_.clocks.latest())
    if (const auto anchor = logged.anchors.find(box);
        voters().contains(box) && (anchor == logged.anchors.end() ||
                                   anchor->second.reading.incarnation != reading.incarnation))
      unanchored += reading.incarnation;
  const agent::StepTime now = estimate();
  const base::Duration step =
      (now.unix_time - logged.time.unix_time) - (now.elapsed - logged.time.elapsed);
  needs_anchors_ = std::exchange(anchors_sought_, unanchored) != unanchored && unanchored != 0;
  needs_anchors_ |= step > kWallStepMin;
}

/// A group that is being restored begins with one voter, whose clocks nobody could outvote.
bool Timekeeper::is_stopped() const {
  return applier_.plan().agent == kController ||
         (applier_.plan().restored && !state().timestamp.is_fresh &&
          box_.latest.groups.at(applier_.machine().wiring().group).restored);
}

bool Timekeeper::wants_batch(bool is_drained) const {
  if (is_stopped()) return false;
  return round_ ||
         (is_drained && state().uses_time && (needs_anchors_ || state().timestamp.anchors.empty()));
}

std::optional<Timekeeper::Admission> Timekeeper::admit(std::size_t pending, bool is_drained) {
  if (is_stopped()) return Admission{pending};
  const bool is_due =
      state().uses_time && (box_.now() >= stamped_at_ + kTimestampReuse || wants_batch(is_drained));
  is_idle_ = false;
  if (!round_ && !needs_round_ && !is_due && box_.now() >= in_use_until_)
    return Admission{pending, stale_timestamp()};
  if (!round_) {
    const ClockReading own = box_.clocks.own();
    round_ = {box_.clocks.begin_round(voters()), own, box_.now(), pending};
    needs_round_ = false;
  }
  // Whether a step has asked for a stale time is known only once it is applied.
  const bool follows_fresh = last_ && last_->is_fresh;
  ClockRound round{box_.clocks.since(round_->number), box_.self};
  round.readings[box_.self] = round_->own;
  Timestamp before = follows_fresh ? *last_ : state().timestamp;
  if ((!follows_fresh && !is_drained) || !is_complete(before, round.readings, pending))
    return std::nullopt;

  round.duration = std::max(base::Duration(), box_.clocks.own().monotonic - round_->own.monotonic);
  before.time.unix_time = std::max(before.time.unix_time, estimate().unix_time);
  // This origin lets a group without a log continue after a restart.
  if (!state().uses_time && before.time.elapsed == base::Duration())
    before.time.elapsed = before.time.unix_time;
  last_ = fresh_timestamp(before, majority_time(before, round.readings, voters()), round, voters());
  stamped_at_ = box_.now();
  needs_anchors_ = false;
  if (round_->entries > 0) anchors_sought_ = 0;
  return Admission{std::exchange(round_, std::nullopt)->entries, last_};
}

/// Never advances the elapsed time.
std::optional<Timestamp> Timekeeper::stale_timestamp() {
  if (box_.now() >= stamped_at_ + kTimestampReuse) {
    last_ = Timestamp{.time = {estimate().unix_time, last_->time.elapsed}};
    stamped_at_ = box_.now();
    return last_;
  }
  return std::exchange(last_->is_fresh, false) ? last_ : std::nullopt;
}

/// A majority suffices. But the first round of a term has to account for the time without a leader,
/// and one without inputs is for anchors, so these briefly wait for all voters that are up. One
/// without a witness waits for those whose anchors it would drop.
bool Timekeeper::is_complete(const Timestamp& before, const ClockReadings& readings,
                             std::size_t pending) const {
  const bool wants_all = !last_ || pending == 0;
  const bool wants_anchored = !has_witness(before, readings, voters());
  std::size_t replied = 0;
  bool expects_more = false;
  for (const auto& [box, id] : voters()) {
    replied += readings.count(box);
    expects_more |= !readings.contains(box) && box_.up.contains(box) &&
                    (wants_all || (wants_anchored && before.anchors.contains(box)));
  }
  return 2 * replied > voters().size() &&
         !(state().uses_time && expects_more && box_.now() < round_->began + kTick);
}

}  // namespace ovid::cluster
