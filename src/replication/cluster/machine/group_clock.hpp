#pragma once

// The time of a group, and how a leader derives it from the clocks of the voters. The reasoning is
// in docs/internals/time.md.

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <tuple>

#include "ovid/agent/effects.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::cluster {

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

  static auto fields(auto& self) { return std::tie(self.reading, self.elapsed); }
};

/// A log entry: the time of the steps that follow it. Only ever the first entry of a batch.
struct Timestamp {
  static constexpr std::string_view kName = "time";
  agent::StepTime time{};
  std::map<BoxNumber, ClockAnchor> anchors{};
  /// The clocks were read after all inputs had arrived that precede the next Timestamp.
  /// Otherwise the anchors of the last fresh one remain, and `time.elapsed` is void without them.
  bool is_fresh = false;
  BoxNumber leader = 0;  ///< its anchor was read after all others

  static auto fields(auto& self) {
    return std::tie(self.time, self.anchors, self.is_fresh, self.leader);
  }

  // How the log changes the timestamp that a group has applied.
  void advance(const Timestamp& next);
  /// A step has asked for the time.
  void record_use();
  /// What has expired in the shard that exports slots must stay expired.
  void follow_exporter(const agent::StepTime& exporter);
};

/// Returns the first timestamp of a group that counts the age of its image like an outage of these
/// boxes. Its first round supplies the Unix time, because that of the image may be wrong.
Timestamp anchored_at_image(const agent::StepTime& image, const std::set<BoxNumber>& boxes);
/// Returns whether the timestamp is fresh, and comes from a round and not from an image.
bool follows_round(const Timestamp& timestamp);

/// What a majority of the voters' clocks have reached, and at least `last.time`.
agent::StepTime majority_time(const Timestamp& last, const ClockReadings& readings,
                              const Voters& voters);

/// A reading, and readings of other boxes that are known to have been taken before it.
struct OrderedReading {
  ClockReading reading{};
  ClockReadings earlier{};
};

/// What a leader knows of the clocks once a majority has replied to a round.
struct ClockRound {
  ClockReadings readings{};  ///< of the followers, taken after the round began
  BoxNumber leader = 0;
  ClockReading began{};      ///< by the leader's clocks
  ClockReading ended{};      ///< after all other readings
  base::Duration reached{};  ///< the elapsed time of a timestamp from before the round
  std::map<BoxNumber, OrderedReading> ordered{};  ///< of any age
};

/// The timestamp for inputs that arrived before the round began. No anchor of a right clock lets a
/// deadline that begins at this or an earlier timestamp end early.
Timestamp fresh_timestamp(const Timestamp& last, const ClockRound& round, const Voters& voters);

/// The timestamps that one term proposes. The invariant: a fresh timestamp counts from the anchors
/// that the machine will have when it applies it. A step that asks for a stale time drops them, and
/// the leader learns of that only by applying the step.
class TimestampChain {
 public:
  /// Of the last timestamp. Only append_fresh() and append_stale() change it.
  enum class State : std::uint8_t { Empty, Fresh, Stale };
  /// What the leader's machine has applied.
  struct Applied {
    const Timestamp& timestamp;
    bool uses_time = false;
    bool is_drained = false;  ///< Whether that includes every batch of this term.
  };

  State state() const { return state_; }
  /// The last timestamp whose anchors were known to be valid.
  const Timestamp& latest(const Timestamp& applied) const {
    return state_ == State::Fresh ? last_fresh_ : applied;
  }
  bool accepts_fresh(bool is_drained) const { return state_ == State::Fresh || is_drained; }
  /// Precondition: accepts_fresh(). `unix_time` is what a majority is known to have reached.
  const Timestamp& append_fresh(const Applied& applied, ClockRound round, base::Duration unix_time,
                                const Voters& voters);
  /// From readings of any age. Precondition: the chain is not empty.
  Timestamp append_stale(const ClockReadings& readings, const Voters& voters);

 private:
  State state_ = State::Empty;
  Timestamp last_fresh_;
  std::map<BoxNumber, OrderedReading> predecessor_;  // the leader that this term took over from
};

}  // namespace ovid::cluster
