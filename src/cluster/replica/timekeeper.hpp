#pragma once

// Decides when a leader reads the voters' clocks, and gives its batches their timestamps. Only
// inputs whose steps are likely to ask for the time wait for readings (docs/internals/time.md).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "cluster/replica/applier.hpp"

namespace ovid::cluster {

/// Lives as long as one term. Borrows its arguments.
class Timekeeper {
 public:
  Timekeeper(Context& box, const Applier& applier) : box_(box), applier_(applier) {}

  /// A call or a message has asked for the time, so the next ones probably will.
  void expect_use();
  /// An entry is pending that makes the agent take a step.
  void expect_step();
  /// The same for a timer.
  void expect_timer() { needs_round_ |= state().uses_time; }
  void tick();
  /// Begins a round for the pending entries if they need one. `has_room`: for another batch.
  void poll(std::size_t pending, bool has_room, bool is_drained);
  /// Whether a timestamp should be logged even without inputs.
  bool wants_batch() const { return !rounds_.empty(); }
  /// Whether the group's time stands still for now.
  bool is_stopped() const;
  base::Time deadline() const { return deadline_; }

  struct Admission {
    std::size_t entries = 0;               ///< the batch may take so many of the pending ones
    std::optional<Timestamp> timestamp{};  ///< its first entry
  };
  /// After poll(). Nullopt while the next batch has to wait; otherwise it must be proposed, and
  /// taken() called. `is_drained`: all earlier ones are applied.
  std::optional<Admission> admit(std::size_t pending, bool is_drained);
  void taken(std::size_t entries);
  /// The time that a step would get now, at least.
  agent::StepTime estimate() const;

 private:
  struct Round {
    std::uint64_t number = 0;
    ClockReading own{};
    base::Time began{};
    base::Duration reached{};  // the elapsed time then
    std::size_t entries = 0;   // that had arrived before, and are still pending
    std::optional<base::Time> majority_at{};
    bool is_complete = false;
  };

  const MachineState& state() const { return applier_.machine().state(); }
  const Voters& voters() const { return applier_.position().voters; }
  bool is_complete(Round& round);
  ClockRound readings_of(const Round& round) const;
  std::optional<Timestamp> stale_timestamp();

  Context& box_;
  const Applier& applier_;
  std::optional<Timestamp> last_;  // the last fresh one that this term has proposed
  bool follows_fresh_ = false;     // the last batch had it
  std::deque<Round> rounds_;       // while there are any, every batch waits for one
  std::map<BoxNumber, OrderedReading> predecessor_;  // the leader that this term took over from
  std::set<BoxNumber> awaited_;  // the followers whose readings have set the time lately
  base::Duration waited_{};      // for them, since they last were the first to reply
  base::Time round_at_{};        // when the latest round began
  base::Time stamped_at_{};      // when the time was last chosen
  base::Time in_use_until_{};
  base::Time deadline_ = base::kNever;
  bool needs_round_ = false;
  bool needs_anchors_ = false;
  std::uint64_t anchors_sought_ = 0;  // the incarnations for which that was last tried
};

}  // namespace ovid::cluster
