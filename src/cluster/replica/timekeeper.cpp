#include "cluster/replica/timekeeper.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace ovid::cluster {
namespace {

/// So long after a call has asked for the time, every step gets a round.
constexpr base::Duration kInUseFor = std::chrono::seconds(5);
/// Otherwise batches share a timestamp for so long, and no step waits longer for a round. One that
/// asks all the same costs the group as much of its elapsed time as the timestamp is old.
constexpr base::Duration kTimestampReuse = std::chrono::milliseconds(50);
/// Between rounds that overlap, or that no batch can follow at once.
constexpr base::Duration kRoundInterval = std::chrono::milliseconds(10);
constexpr std::size_t kRoundsMax = 64;
constexpr base::Duration kWallStepMin = std::chrono::seconds(1);

}  // namespace

void Timekeeper::expect_use() {
  in_use_until_ = box_.now() + kInUseFor;
}

void Timekeeper::expect_step() {
  needs_round_ = needs_round_ || box_.now() < in_use_until_ ||
                 (state().uses_time && box_.now() >= round_at_ + kTimestampReuse &&
                  box_.clocks.replies_within(voters(), kTimestampReuse));
}

agent::StepTime Timekeeper::estimate() const {
  return majority_time(state().timestamp, box_.clocks.latest(), voters());
}

/// A group without rounds renews its anchors after a voter has restarted, or the wall clocks have
/// been set forward. Otherwise a failover could lose time, or a restart could count the step.
void Timekeeper::tick() {
  if (box_.now() < round_at_ + kTick || !rounds_.empty() || !state().uses_time) return;
  const std::map<BoxNumber, ClockAnchor>& anchors = state().timestamp.anchors;
  std::uint64_t unanchored = 0;
  std::size_t stepped = 0;
  for (const auto& [box, now] : box_.clocks.latest()) {
    if (!voters().contains(box)) continue;
    const ClockReading then = anchors.contains(box) ? anchors.at(box).reading : ClockReading();
    if (then.incarnation != now.incarnation)
      unanchored += now.incarnation;
    else if ((now.wall - then.wall) - (now.monotonic - then.monotonic) > kWallStepMin)
      ++stepped;
  }
  needs_anchors_ |= std::exchange(anchors_sought_, unanchored) != unanchored && unanchored != 0;
  needs_anchors_ |= 2 * stepped > voters().size();
}

/// A group that is being restored begins with one voter, whose clocks nobody could outvote.
bool Timekeeper::is_stopped() const {
  return applier_.plan().agent == kController ||
         (applier_.plan().restored && !state().timestamp.is_fresh &&
          box_.latest.groups.at(applier_.machine().wiring().group).restored);
}

void Timekeeper::poll(std::size_t pending, bool has_room, bool is_drained) {
  deadline_ = base::kNever;
  if (is_stopped()) return rounds_.clear();
  const bool lacks_anchors =
      state().uses_time && (needs_anchors_ || (is_drained && state().timestamp.anchors.empty()));
  if (rounds_.empty() && (lacks_anchors || (!last_ && pending > 0))) needs_round_ = true;
  const bool may_begin = needs_round_ && rounds_.size() < kRoundsMax;
  if (may_begin && (box_.now() >= round_at_ + kRoundInterval || (rounds_.empty() && has_room))) {
    const ClockReading own = box_.clocks.own();
    rounds_.push_back({box_.clocks.begin_round(voters()), own, box_.now(),
                       follows_fresh_ ? last_->time.elapsed : state().timestamp.time.elapsed,
                       pending});
    round_at_ = box_.now();
    needs_round_ = false;
  } else if (may_begin) {
    deadline_ = round_at_ + kRoundInterval;
  }
  for (Round& round : rounds_)
    if (!round.is_complete && !(round.is_complete = is_complete(round))) break;
}

/// A majority suffices, but the time loses what the anchors of its members lag. So a round briefly
/// waits for the same followers as before, until they have cost kTick in a row. The first round of
/// a term waits for all, as does one that only renews the anchors, or has to outvote a slow clock.
bool Timekeeper::is_complete(Round& round) {
  ClockReadings readings = box_.clocks.since(round.number);
  const auto agreeing = std::ranges::count_if(readings, [this](const auto& each) {
    return voters().contains(each.first) && box_.clocks.agrees_with(each.first);
  });
  readings[box_.self] = box_.clocks.own();
  const bool loses_time =
      majority_time(state().timestamp, readings, voters()).elapsed + kTick < estimate().elapsed;
  const bool wants_all =
      !last_ || round.entries == 0 || 2 * (agreeing + 1) <= std::ssize(voters()) || loses_time;
  std::set<BoxNumber> replied;
  bool expects_more = false;
  for (const auto& [box, id] : voters()) {
    if (box == box_.self) continue;
    if (readings.contains(box))
      replied.insert(box);
    else if (box_.up.contains(box) && (wants_all || awaited_.contains(box)))
      expects_more = state().uses_time;
  }
  if (2 * (replied.size() + 1) <= voters().size()) return false;
  if (!round.majority_at) round.majority_at = box_.now();
  const base::Time limit = (wants_all ? round.began : *round.majority_at - waited_) + kTick;
  if (expects_more && box_.now() < limit) {
    deadline_ = std::min(deadline_, limit);
    return false;
  }
  const bool keeps_followers = !awaited_.empty() && std::ranges::includes(replied, awaited_);
  if (!keeps_followers) awaited_ = std::move(replied);
  const base::Duration delay = box_.now() - *round.majority_at;
  waited_ = keeps_followers && delay > base::Duration() ? waited_ + delay : base::Duration();
  return true;
}

ClockRound Timekeeper::readings_of(const Round& round) const {
  ClockRound all{
      box_.clocks.since(round.number), box_.self, round.own, box_.clocks.own(), round.reached,
      box_.clocks.ordered(voters())};
  all.ordered.insert(predecessor_.begin(), predecessor_.end());
  all.ordered[box_.self] = {all.ended, all.readings};
  return all;
}

std::optional<Timekeeper::Admission> Timekeeper::admit(std::size_t pending, bool is_drained) {
  if (is_stopped()) return Admission{pending};
  if (rounds_.empty() && !needs_round_) return Admission{pending, stale_timestamp()};
  while (rounds_.size() > 1 && rounds_[1].is_complete) rounds_.pop_front();
  // Whether a step has asked for a stale time is known only once it is applied.
  if (rounds_.empty() || !rounds_.front().is_complete || (!follows_fresh_ && !is_drained))
    return std::nullopt;

  const Round& round = rounds_.front();
  Timestamp before = follows_fresh_ ? *last_ : state().timestamp;
  if (!last_ && before.anchors.contains(before.leader)) {
    OrderedReading& ordered = predecessor_[before.leader];
    for (const auto& [box, anchor] : before.anchors)
      (box == before.leader ? ordered.reading : ordered.earlier[box]) = anchor.reading;
  }
  ClockRound readings = readings_of(round);
  before.time.unix_time = std::max(before.time.unix_time, estimate().unix_time);
  // This origin lets a group without a log continue after a restart.
  if (!state().uses_time && before.time.elapsed == base::Duration())
    readings.reached = before.time.elapsed = before.time.unix_time;
  last_ = fresh_timestamp(before, readings, voters());
  follows_fresh_ = true;
  stamped_at_ = box_.now();
  needs_anchors_ = false;
  if (round.entries > 0) anchors_sought_ = 0;
  return Admission{round.entries, last_};
}

void Timekeeper::taken(std::size_t entries) {
  for (Round& round : rounds_) round.entries -= std::min(round.entries, entries);
  while (!rounds_.empty() && rounds_.front().entries == 0) rounds_.pop_front();
}

std::optional<Timestamp> Timekeeper::stale_timestamp() {
  if (!last_ ||
      (!std::exchange(follows_fresh_, false) && box_.now() < stamped_at_ + kTimestampReuse))
    return std::nullopt;
  stamped_at_ = box_.now();
  return Timestamp{.time = majority_time(*last_, box_.clocks.latest(), voters())};
}

}  // namespace ovid::cluster
