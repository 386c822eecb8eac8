#pragma once

// The time of a group, and how a leader derives it from the clocks of the voters. The reasoning is
// in docs/internals/time.md.

#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <tuple>

#include "cluster/layout/layout.hpp"
#include "ovid/agent/effects.hpp"

namespace ovid::cluster {

/// The most by which a voter's estimate may stay ahead of the group's elapsed time.
inline constexpr base::Duration kClockLeadMax = std::chrono::milliseconds(50);

/// Both clocks of a box at one moment.
struct ClockReading {
  base::Duration monotonic{};
  base::Duration wall{};
  std::uint64_t incarnation = 0;  ///< monotonic values are comparable only within one

  static auto fields(auto& self) { return std::tie(self.monotonic, self.wall, self.incarnation); }
};
using ClockReadings = std::map<BoxNumber, ClockReading>;

/// Ties a voter's clocks to the group's elapsed time.
struct ClockAnchor {
  ClockReading reading{};
  base::Duration elapsed{};
  base::Duration lag{};  ///< by which its estimate may be too low even if its clocks are right

  static auto fields(auto& self) { return std::tie(self.reading, self.elapsed, self.lag); }
};

/// A log entry: the time of the steps that follow it. Only ever the first entry of a batch.
struct Timestamp {
  static constexpr std::string_view kName = "time";
  agent::StepTime time{};
  std::map<BoxNumber, ClockAnchor> anchors{};
  /// The clocks were read after all inputs had arrived that precede the next Timestamp.
  bool is_fresh = false;

  static auto fields(auto& self) { return std::tie(self.time, self.anchors, self.is_fresh); }
};

/// What a majority of the voters' clocks have reached, and at least `last.time`.
agent::StepTime majority_time(const Timestamp& last, const ClockReadings& readings,
                              const Voters& voters);

/// Whether the readings include a right clock that knows how much time has passed since `last`.
bool has_witness(const Timestamp& last, const ClockReadings& readings, const Voters& voters);

/// A round of readings that began after `last` was chosen.
struct ClockRound {
  ClockReadings readings{};
  BoxNumber leader = 0;       ///< its reading is the earliest
  base::Duration duration{};  ///< by the leader's clock
};

/// Anchors the voters at `time`, which is the majority_time() of the round.
Timestamp fresh_timestamp(const Timestamp& last, agent::StepTime time, const ClockRound& round,
                          const Voters& voters);

}  // namespace ovid::cluster
