#include "replication/cluster/machine/group_clock.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// No box has this number.
constexpr BoxNumber kNoLeader = kBoxesMax;

std::optional<base::Duration> elapsed_by(const Timestamp& last, BoxNumber box,
                                         const ClockReading& now) {
  const auto anchor = last.anchors.find(box);
  if (anchor == last.anchors.end()) return std::nullopt;
  const ClockReading& then = anchor->second.reading;
  return anchor->second.elapsed + (now.incarnation == then.incarnation
                                       ? now.monotonic - then.monotonic
                                       : now.wall - then.wall);
}

std::optional<base::Duration> reached_by_majority(std::vector<base::Duration> values,
                                                  std::size_t voters) {
  if (values.size() <= voters / 2) return std::nullopt;
  std::ranges::sort(values, std::greater());
  return values[voters / 2];
}

/// Nullopt unless a majority has both a reading and an anchor.
std::optional<base::Duration> majority_elapsed(const Timestamp& last, const ClockReadings& readings,
                                               const Voters& voters) {
  std::vector<base::Duration> estimates;
  for (const auto& [box, reading] : readings)
    if (const auto elapsed = elapsed_by(last, box, reading); elapsed && voters.contains(box))
      estimates.push_back(*elapsed);
  return reached_by_majority(std::move(estimates), voters.size());
}

/// A voter that is absent or behind may count from what a majority had reached before its reading.
void add_indirect_anchors(Timestamp& next, const ClockRound& round, const Voters& voters) {
  const Timestamp direct = next;
  for (const auto& [box, ordered] : round.ordered) {
    const auto reached = majority_elapsed(direct, ordered.earlier, voters);
    const auto own = elapsed_by(direct, box, ordered.reading);
    if (voters.contains(box) && reached && (!own || *own < *reached))
      next.anchors[box] = {ordered.reading, *reached};
  }
}

}  // namespace

void Timestamp::advance(const Timestamp& next) {
  const agent::StepTime before = time;
  if (next.is_fresh)
    *this = next;
  else if (!anchors.empty())
    time.elapsed = std::max(before.elapsed, next.time.elapsed);
  is_fresh = next.is_fresh;
  time.unix_time = std::max(before.unix_time, next.time.unix_time);
  base::check(time.elapsed >= before.elapsed, "elapsed time never decreases");
}

void Timestamp::record_use() {
  // The step may have set a deadline, from which the time before it must not be deducted.
  if (!is_fresh) anchors.clear();
}

void Timestamp::follow_exporter(const agent::StepTime& exporter) {
  time.unix_time = std::max(time.unix_time, exporter.unix_time);
}

Timestamp anchored_at_image(const agent::StepTime& image, const std::set<BoxNumber>& boxes) {
  // The agent's start asks for the time, which would drop the anchors of a stale timestamp.
  Timestamp first{.time = {{}, image.elapsed}, .is_fresh = true, .leader = kNoLeader};
  // No process has the incarnation 0, so each box measures with its wall clock.
  for (const BoxNumber box : boxes) first.anchors[box] = {{.wall = image.unix_time}, image.elapsed};
  return first;
}

bool follows_round(const Timestamp& timestamp) {
  return timestamp.is_fresh && timestamp.leader != kNoLeader;
}

agent::StepTime majority_time(const Timestamp& last, const ClockReadings& readings,
                              const Voters& voters) {
  std::vector<base::Duration> walls;
  for (const auto& [box, reading] : readings)
    if (voters.contains(box)) walls.push_back(reading.wall);
  const auto wall = reached_by_majority(std::move(walls), voters.size());
  const auto elapsed = majority_elapsed(last, readings, voters);
  return {std::max(last.time.unix_time, wall.value_or(last.time.unix_time)),
          std::max(last.time.elapsed, elapsed.value_or(last.time.elapsed))};
}

Timestamp fresh_timestamp(const Timestamp& last, const ClockRound& round, const Voters& voters) {
  ClockReadings readings = round.readings;
  readings[round.leader] = round.ended;
  Timestamp next{
      .time = majority_time(last, readings, voters), .is_fresh = true, .leader = round.leader};
  const bool starts_over = !majority_elapsed(last, readings, voters);
  for (const auto& [box, reading] : readings) {
    const auto estimate = elapsed_by(last, box, reading);
    if (!voters.contains(box) || !(estimate || starts_over)) continue;
    // What the group has not counted by now must never be counted, because a deadline may begin
    // here. Only the leader has measured how long ago the inputs had arrived.
    const base::Duration since =
        box == round.leader ? round.ended.monotonic - round.began.monotonic : base::Duration();
    const base::Duration least = std::min(round.reached, next.time.elapsed) + since;
    next.anchors[box] = {reading,
                         std::clamp(estimate.value_or(least), least, next.time.elapsed + since)};
  }
  add_indirect_anchors(next, round, voters);
  return next;
}

const Timestamp& TimestampChain::append_fresh(const Applied& applied, ClockRound round,
                                              base::Duration unix_time, const Voters& voters) {
  base::check(accepts_fresh(applied.is_drained), "no pending step can drop the anchors");
  Timestamp before = latest(applied.timestamp);
  if (state_ == State::Empty && before.anchors.contains(before.leader)) {
    OrderedReading& ordered = predecessor_[before.leader];
    for (const auto& [box, anchor] : before.anchors)
      (box == before.leader ? ordered.reading : ordered.earlier[box]) = anchor.reading;
  }
  round.ordered.insert(predecessor_.begin(), predecessor_.end());
  round.ordered[round.leader] = {round.ended, round.readings};
  before.time.unix_time = std::max(before.time.unix_time, unix_time);
  // This origin lets a group without a log continue after a restart.
  if (!applied.uses_time && before.time.elapsed == base::Duration())
    round.reached = before.time.elapsed = before.time.unix_time;
  last_fresh_ = fresh_timestamp(before, round, voters);
  state_ = State::Fresh;
  base::check(last_fresh_.time.elapsed >= applied.timestamp.time.elapsed,
              "a fresh timestamp continues the applied one");
  return last_fresh_;
}

Timestamp TimestampChain::append_stale(const ClockReadings& readings, const Voters& voters) {
  base::check(state_ != State::Empty, "the first timestamp of a term is fresh");
  state_ = State::Stale;
  return {.time = majority_time(last_fresh_, readings, voters)};
}

}  // namespace ovid::cluster
