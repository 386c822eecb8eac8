#pragma once

// Decides when a leader reads the voters' clocks, and gives its batches their timestamps. Only
// groups whose agent asks for the time wait for readings (docs/internals/time.md).

#include <cstddef>
#include <cstdint>
#include <optional>

#include "cluster/replica/applier.hpp"

namespace ovid::cluster {

/// Lives as long as one term. Borrows its arguments.
class Timekeeper {
 public:
  Timekeeper(Context& box, const Applier& applier) : box_(box), applier_(applier) {}

  /// A call or a message has asked for the time, so the next ones probably will.
  void expect_use();
  /// A timer is about to be logged.
  void expect_timer() { needs_round_ |= state().uses_time; }
  void tick();
  /// Whether a timestamp should be logged even without inputs.
  bool wants_batch(bool is_drained) const;

  struct Admission {
    std::size_t entries = 0;               ///< the batch may take so many of the pending ones
    std::optional<Timestamp> timestamp{};  ///< its first entry
  };
  /// Nullopt while the next batch has to wait; otherwise it must be proposed. `is_drained`: all
  /// earlier ones are applied.
  std::optional<Admission> admit(std::size_t pending, bool is_drained);
  /// The time that a step would get now, at least.
  agent::StepTime estimate() const;

 private:
  struct Round {
    std::uint64_t number = 0;
    ClockReading own{};
    base::Time began{};
    std::size_t entries = 0;  // that had arrived before
  };

  const MachineState& state() const { return applier_.machine().state(); }
  const Voters& voters() const { return applier_.position().voters; }
  bool is_stopped() const;
  std::optional<Timestamp> stale_timestamp();
  bool is_complete(const Timestamp& before, const ClockReadings& readings,
                   std::size_t pending) const;

  Context& box_;
  const Applier& applier_;
  std::optional<Timestamp> last_;  // that this term has proposed
  std::optional<Round> round_;
  base::Time stamped_at_{};  // when the time of last_ was chosen
  base::Time in_use_until_{};
  bool needs_round_ = true;
  bool needs_anchors_ = false;
  bool is_idle_ = false;              // no batch since the last tick
  std::uint64_t anchors_sought_ = 0;  // the incarnations for which that was last tried
};

}  // namespace ovid::cluster
