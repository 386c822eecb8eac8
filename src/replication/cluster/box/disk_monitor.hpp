#pragma once

// Judges the disk of a box by how long its syncs take. It counts ticks instead of reading the
// clock, so that a pause of the process is not blamed on the disk.

#include <cstdint>

#include "core/agent/platform.hpp"
#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// Holds nothing. Writing to it makes the disk sync.
inline constexpr agent::StreamId kProbeStream = 0xffff;

class DiskMonitor {
 public:
  /// Once in each kTick, with the marks of agent::Platform.
  void tick(std::uint64_t written, std::uint64_t durable) {
    const bool has_synced = durable != durable_;
    stalled_ticks_ = pending_ && !has_synced ? stalled_ticks_ + 1 : 0;
    pending_ = written > durable;
    durable_ = durable;
    const DiskHealth seen = stalled_ticks_ >= kBlockedTicks ? DiskHealth::Blocked
                            : stalled_ticks_ >= kSlowTicks  ? DiskHealth::Slow
                                                            : DiskHealth::Healthy;
    if (seen >= health_) {
      health_ = seen;
      better_syncs_ = 0;
      recent_ = DiskHealth::Healthy;
      return;
    }
    if (seen > recent_) recent_ = seen;
    if (has_synced && ++better_syncs_ >= kRecoverySyncs) {
      health_ = recent_;
      better_syncs_ = 0;
    }
  }

  DiskHealth health() const { return health_; }
  /// Only faster syncs clear a disk, so an idle box has to write something.
  bool needs_probe() const { return health_ != DiskHealth::Healthy && !pending_; }

 private:
  static constexpr int kSlowTicks = 3;
  static constexpr int kBlockedTicks = 10;
  static constexpr int kRecoverySyncs = 5;

  DiskHealth health_ = DiskHealth::Healthy;
  DiskHealth recent_ = DiskHealth::Healthy;  // the worst of the last `better_syncs_`
  int better_syncs_ = 0;
  int stalled_ticks_ = 0;
  bool pending_ = false;
  std::uint64_t durable_ = 0;
};

}  // namespace ovid::cluster
