#include "replication/cluster/replica/timekeeper.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "core/base/check.hpp"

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

TimeStatus time_status(const Context& box, const Applier& applier) {
  const Wiring& wiring = applier.machine().wiring();
  const MachineState& state = applier.machine().state();
  // A store is reported before its first deadline, which would be lost.
  if (wiring.plan.agent == kController ||
      !(state.uses_time || box.settings.find_kind(wiring.agent.type)->expires_by_timer))
    return {};
  const std::int64_t ahead =
      (state.timestamp.time.unix_time - box.clocks.own().wall) / std::chrono::seconds(1);
  TimeStatus status{.seconds_ahead = static_cast<std::uint64_t>(std::max<std::int64_t>(ahead, 0))};
  if (const auto& move = wiring.layout.move;
      state.uses_time && move && move->from == wiring.group) {
    status.move = move->id;
    status.elapsed =
        majority_time(state.timestamp, box.clocks.latest(), applier.position().voters).elapsed;
  }
  return status;
}

/// Anchors are renewed after a voter has restarted, or the wall clocks have been set forward.
/// Otherwise a failover could lose time, or a restart could count the step.
void Timekeeper::AnchorRenewal::review(const Timestamp& applied, const ClockReadings& latest,
                                       const Voters& voters) {
  const auto& anchors = applied.anchors;
  std::uint64_t unanchored = 0;
  std::size_t stepped = 0;
  for (const auto& [box, now] : latest) {
    if (!voters.contains(box)) continue;
    const ClockReading then = anchors.contains(box) ? anchors.at(box).reading : ClockReading();
    if (then.incarnation != now.incarnation)
      unanchored += now.incarnation;
    else if ((now.wall - then.wall) - (now.monotonic - then.monotonic) > kWallStepMin)
      ++stepped;
  }
  is_due |= std::exchange(sought, unanchored) != unanchored && unanchored != 0;
  is_due |= 2 * stepped > voters.size();
}

void Timekeeper::AwaitedFollowers::record(std::set<BoxNumber> replied, base::Duration delay) {
  const bool are_kept = !boxes.empty() && std::ranges::includes(replied, boxes);
  if (!are_kept) boxes = std::move(replied);
  waited = are_kept && delay > base::Duration() ? waited + delay : base::Duration();
}

void Timekeeper::expect_use() {
  demand_.in_use_until = box_.now() + kInUseFor;
}

void Timekeeper::expect_step() {
  if (!box_.settings.tuning.anticipates_rounds && applier_.machine().is_keyed()) return;
  demand_.is_wanted = demand_.is_wanted || box_.now() < demand_.in_use_until ||
                      (state().uses_time && box_.now() >= demand_.last_round + kTimestampReuse &&
                       box_.clocks.replies_within(voters(), kTimestampReuse));
}

agent::StepTime Timekeeper::estimate() const {
  return majority_time(state().timestamp, box_.clocks.latest(), voters());
}

void Timekeeper::tick() {
  if (box_.now() >= demand_.last_round + kTick && rounds_.empty() && state().uses_time)
    renewal_.review(state().timestamp, box_.clocks.latest(), voters());
}

/// A group that is being restored begins with one voter, whose clocks nobody could outvote.
bool Timekeeper::is_stopped() const {
  return applier_.plan().agent == kController ||
         (applier_.plan().restored && !follows_round(state().timestamp) &&
          box_.latest.groups.at(applier_.machine().wiring().group).restored);
}

void Timekeeper::poll(std::size_t pending, bool has_room, bool is_drained) {
  deadline_ = base::kNever;
  if (is_stopped()) return rounds_.clear();
  const bool are_under_way = !is_drained && chain_.state() == TimestampChain::State::Fresh;
  const bool wants_anchors =
      (state().uses_time && renewal_.is_due) || (lacks_anchors() && !are_under_way);
  const bool is_first_batch = !has_timestamp() && pending > 0;
  if (rounds_.empty() && (wants_anchors || is_first_batch)) demand_.is_wanted = true;
  const bool may_begin = demand_.is_wanted && rounds_.size() < kRoundsMax;
  const base::Time next_round = demand_.last_round + kRoundInterval;
  if (may_begin && (box_.now() >= next_round || (rounds_.empty() && has_room))) {
    const ClockReading own = box_.clocks.own();
    rounds_.push_back({box_.clocks.begin_round(voters()), own, box_.now(),
                       chain_.latest(state().timestamp).time.elapsed, pending});
    demand_.last_round = box_.now();
    demand_.is_wanted = false;
  } else if (may_begin) {
    deadline_ = next_round;
  }
  for (Round& round : rounds_)
    if (!round.is_complete && !try_complete(round)) break;
}

/// The first round of a term waits for all voters, as does one that only renews the anchors, or has
/// to outvote a slow clock.
bool Timekeeper::awaits_all(const Round& round) const {
  ClockReadings readings = box_.clocks.since(round.number);
  const auto agreeing = std::ranges::count_if(readings, [this](const auto& each) {
    return voters().contains(each.first) && box_.clocks.agrees_with(each.first);
  });
  readings[box_.self] = box_.clocks.own();
  const bool loses_time =
      majority_time(state().timestamp, readings, voters()).elapsed + kTick < estimate().elapsed;
  return !has_timestamp() || round.entries == 0 || 2 * (agreeing + 1) <= std::ssize(voters()) ||
         loses_time;
}

/// A majority suffices, but the time loses what the anchors of its members lag. So a round briefly
/// waits for the same followers as before, until they have cost kTick in a row.
bool Timekeeper::try_complete(Round& round) {
  const ClockReadings readings = box_.clocks.since(round.number);
  const bool wants_all = awaits_all(round);
  std::set<BoxNumber> replied;
  bool expects_more = false;
  for (const auto& [box, id] : voters()) {
    if (box == box_.self) continue;
    if (readings.contains(box))
      replied.insert(box);
    else if (box_.up.contains(box) && (wants_all || awaited_.boxes.contains(box)))
      expects_more = state().uses_time;
  }
  if (2 * (replied.size() + 1) <= voters().size()) return false;
  if (!round.majority_at) round.majority_at = box_.now();
  const base::Time limit = (wants_all ? round.began : *round.majority_at - awaited_.waited) + kTick;
  if (expects_more && box_.now() < limit) {
    deadline_ = std::min(deadline_, limit);
    return false;
  }
  awaited_.record(std::move(replied), box_.now() - *round.majority_at);
  return round.is_complete = true;
}

std::optional<Timekeeper::Admission> Timekeeper::admit(std::size_t pending, bool is_drained) {
  if (is_stopped()) return Admission{pending};
  if (rounds_.empty() && !demand_.is_wanted) return Admission{pending, stale_timestamp()};
  while (rounds_.size() > 1 && rounds_[1].is_complete) rounds_.pop_front();
  if (rounds_.empty() || !rounds_.front().is_complete || !chain_.accepts_fresh(is_drained))
    return std::nullopt;

  const Round& round = rounds_.front();
  ClockRound readings{.readings = box_.clocks.since(round.number),
                      .leader = box_.self,
                      .began = round.own,
                      .ended = box_.clocks.own(),
                      .reached = round.reached,
                      .ordered = box_.clocks.ordered(voters())};
  const TimestampChain::Applied applied{state().timestamp, state().uses_time, is_drained};
  demand_.last_timestamp = box_.now();
  renewal_.is_due = false;
  if (round.entries > 0) renewal_.sought = 0;
  return Admission{round.entries, chain_.append_fresh(applied, std::move(readings),
                                                      estimate().unix_time, voters())};
}

void Timekeeper::taken(std::size_t entries) {
  base::check(rounds_.empty() || entries <= rounds_.front().entries,
              "a fresh timestamp covers only entries that arrived before its round");
  for (Round& round : rounds_) round.entries -= std::min(round.entries, entries);
  while (!rounds_.empty() && rounds_.front().entries == 0) rounds_.pop_front();
}

/// Nullopt if the batch may share the timestamp of the one before.
std::optional<Timestamp> Timekeeper::stale_timestamp() {
  const bool is_recent = chain_.state() == TimestampChain::State::Stale &&
                         box_.now() < demand_.last_timestamp + kTimestampReuse;
  if (!has_timestamp() || is_recent) return std::nullopt;
  demand_.last_timestamp = box_.now();
  return chain_.append_stale(box_.clocks.latest(), voters());
}

}  // namespace ovid::cluster
