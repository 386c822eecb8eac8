#pragma once

// Weighs executing logged inputs against using a snapshot. The size of a log says little about
// that: a short script may run for seconds. Costs are measured on this box, and affect no result.

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "ovid/base/time.hpp"

namespace ovid::cluster {

class ReplayCost {
 public:
  /// See Tuning::snapshot_cost.
  explicit ReplayCost(base::Duration least) : least_(least) {}

  /// About what a log of ordinary requests costs, or a snapshot, if it has this size.
  static base::Duration of_bytes(std::size_t bytes) {
    return static_cast<std::int64_t>(bytes) * std::chrono::nanoseconds(30);
  }

  void add_slot(base::Duration cost) {
    since_snapshot_ += cost;
    per_slot_ += (cost - per_slot_) / kAveragedSlots;
  }
  void begin_snapshot() { since_snapshot_ = {}; }

  /// Whether the slots since the last snapshot should be replaced by a new one.
  bool warrants_snapshot(std::size_t state_bytes) const {
    return since_snapshot_ > limit(state_bytes);
  }
  /// Whether a peer's snapshot is cheaper than so many further slots like the recent ones.
  bool exceeds_snapshot(std::uint64_t slots, std::size_t state_bytes) const {
    return per_slot_ > base::Duration() &&
           slots > static_cast<std::uint64_t>(limit(state_bytes) / per_slot_) + kSlotsInTransit;
  }

 private:
  static constexpr int kAveragedSlots = 16;
  /// A follower that keeps up may lack so many, however costly they are.
  static constexpr std::uint64_t kSlotsInTransit = 4;

  base::Duration limit(std::size_t state_bytes) const { return least_ + of_bytes(state_bytes); }

  base::Duration least_;
  base::Duration since_snapshot_{};
  base::Duration per_slot_{};  // a moving average
};

}  // namespace ovid::cluster
