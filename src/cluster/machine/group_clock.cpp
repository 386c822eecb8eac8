#include "cluster/machine/group_clock.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace ovid::cluster {
namespace {

std::optional<base::Duration> elapsed_by(const Timestamp& last, BoxNumber box,
                                         const ClockReading& now) {
  const auto anchor = last.anchors.find(box);
  if (anchor == last.anchors.end()) return std::nullopt;
  const ClockReading& then = anchor->second.reading;
  return anchor->second.elapsed + (now.incarnation == then.incarnation
                                       ? now.monotonic - then.monotonic
                                       : now.wall - then.wall);
}

base::Duration reached_by_majority(std::vector<base::Duration> values, std::size_t voters) {
  if (values.size() <= voters / 2) return {};
  std::ranges::sort(values, std::greater());
  return values[voters / 2];
}

}  // namespace

agent::StepTime majority_time(const Timestamp& last, const ClockReadings& readings,
                              const Voters& voters) {
  std::vector<base::Duration> walls;
  std::vector<base::Duration> estimates;
  for (const auto& [box, reading] : readings) {
    if (!voters.contains(box)) continue;
    walls.push_back(reading.wall);
    if (const auto elapsed = elapsed_by(last, box, reading)) estimates.push_back(*elapsed);
  }
  return {std::max(last.time.unix_time, reached_by_majority(std::move(walls), voters.size())),
          std::max(last.time.elapsed, reached_by_majority(std::move(estimates), voters.size()))};
}

bool has_witness(const Timestamp& last, const ClockReadings& readings, const Voters& voters) {
  const auto witnesses = std::ranges::count_if(last.anchors, [&](const auto& each) {
    return voters.contains(each.first) && readings.contains(each.first) &&
           each.second.lag <= kClockLeadMax;
  });
  return 2 * witnesses > std::ssize(voters);
}

Timestamp fresh_timestamp(const Timestamp& last, agent::StepTime time, const ClockRound& round,
                          const Voters& voters) {
  // What the group has not counted by now must never be counted, because a deadline may begin
  // here. But a reply is read at an unknown moment of the round, and so gets that much leeway.
  const base::Duration least = std::max(last.time.elapsed, time.elapsed - round.duration);
  const base::Duration lead = std::min(round.duration, kClockLeadMax);
  Timestamp next{.time = time, .is_fresh = true};
  base::Duration uncounted{};
  for (const auto& [box, reading] : round.readings) {
    if (!voters.contains(box)) continue;
    const base::Duration estimate = elapsed_by(last, box, reading).value_or(least);
    const base::Duration most = time.elapsed + (box == round.leader ? base::Duration() : lead);
    uncounted = std::max(uncounted, estimate - most);
    const base::Duration elapsed = std::clamp(estimate, least, most);
    next.anchors[box] = {reading, elapsed, std::max(base::Duration(), time.elapsed - elapsed)};
  }
  if (!has_witness(last, round.readings, voters)) return next;  // `uncounted` may be too small
  for (const auto& [box, anchor] : last.anchors)
    if (voters.contains(box))  // absent ones may have seen that time pass too
      next.anchors.emplace(
          box, ClockAnchor{anchor.reading, anchor.elapsed - uncounted, anchor.lag + uncounted});
  return next;
}

}  // namespace ovid::cluster
