#pragma once

// The box of a leader does nothing else while it turns an outcome into a batch. If the outcome is
// large, the other boxes may take that stall for a failure, and each new leader would repeat the
// step and stall again. So a replica that has lost a large batch in this way reports the length of
// its stall, and the election (election.hpp) then waits for a silent leader.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>

#include "ovid/base/time.hpp"

namespace ovid::cluster {

/// A pure value that a replica owns. All times are readings of its box's monotonic clock.
class StallWatch {
 public:
  /// The box is running, and the replica leads.
  void note_progress(base::Duration now) {
    if (progress_at_ && now - *progress_at_ >= kStallMin) {
      const Stall before = has_stalled(*progress_at_) ? *stall_ : Stall{*progress_at_};
      stall_ = {before.began, now, before.length + (now - *progress_at_)};
    }
    progress_at_ = now;
  }
  void note_batch(std::size_t bytes, base::Duration now) {
    note_progress(now);
    if (bytes >= kLargeBatchBytes) large_batch_at_ = now;
  }
  /// All batches of the term are committed, so none of them can be lost.
  void note_commit() { large_batch_at_.reset(); }
  void note_end_of_term(bool loses_batches, base::Duration now) {
    note_progress(now);
    if (loses_batches && has_stalled(now) && large_batch_at_ >= stall_->began) {
      reported_ = std::clamp(stall_->length, report(now), kReportedMax);
      reported_at_ = now;
    }
    progress_at_.reset();
    stall_.reset();
  }

  /// Whether the sessions that a stall has ended may not be back yet.
  bool has_stalled(base::Duration now) const {
    return stall_ && now < stall_->ended + kReconnectTimeMax;
  }
  /// Returns the value for ReplicaStatus::stall.
  base::Duration report(base::Duration now) const {
    return now < reported_at_ + kReportedFor ? reported_ : base::Duration();
  }

  static constexpr base::Duration kReportedMax = std::chrono::seconds(10);

 private:
  /// An idle box takes a turn in every tick, and a session outlasts a silence of three.
  static constexpr base::Duration kStallMin = std::chrono::milliseconds(300);
  static constexpr base::Duration kReconnectTimeMax = std::chrono::seconds(2);
  static constexpr base::Duration kReportedFor = std::chrono::minutes(5);
  static constexpr std::size_t kLargeBatchBytes = std::size_t{512} << 10;

  /// It includes the stalls that have followed at once.
  struct Stall {
    base::Duration began{};
    base::Duration ended{};
    base::Duration length{};  // without the time in between
  };

  std::optional<base::Duration> progress_at_;  // in this term
  std::optional<Stall> stall_;                 // the latest in this term
  std::optional<base::Duration> large_batch_at_;
  base::Duration reported_{};
  base::Duration reported_at_{};
};

}  // namespace ovid::cluster
