#pragma once

// The room that the snapshots of one box have on its disk, which others may share.
//
// The store frees a discarded snapshot only by a compaction, which needs room itself, and so does a
// start. A box therefore holds a reserve while it writes a snapshot. See "Disk space" in
// docs/internals/replication-protocol.md.

#include <cstdint>
#include <optional>
#include <utility>

#include "replication/cluster/replica/context.hpp"
#include "replication/cluster/replica/disk_space.hpp"

namespace ovid::cluster {

/// The box owns it, and its replicas and its purger borrow it.
class SnapshotRoom {
 public:
  struct Snapshot {
    std::uint64_t bytes = 0;
    std::uint64_t unwritten_bytes = 0;
    bool is_of_purge = false;
  };

  SnapshotRoom(const Context& box, DiskSpace space) : box_(box), space_(std::move(space)) {}

  /// Returns the free bytes and those of the reserve.
  std::uint64_t bytes();
  /// Returns the room that a purge needs to begin a snapshot of this size.
  static std::uint64_t needed_for(std::uint64_t snapshot_bytes);
  /// Returns the room that the manual asks for. The excess is for what others write meanwhile.
  static std::uint64_t advised_for(std::uint64_t snapshot_bytes);
  /// Returns whether the rest of a snapshot fits, with a margin.
  bool fits(const Snapshot& snapshot);
  bool fits_compaction();

  /// Lets the reserve grow by a step. Returns whether it is as large as it can be expected to get.
  bool extend_reserve();
  /// A reserve is released after a tick in which it was neither extended nor kept.
  void keep_reserve();
  /// Keeps only what a compaction needs, so that another box's snapshot can go on.
  void shrink_reserve();
  void release_reserve();
  void tick();

  /// A snapshot has left about so many obsolete bytes in the store.
  void add_leftover(std::uint64_t bytes) { leftover_bytes_ = leftover_bytes_.value_or(0) + bytes; }
  /// Returns nullopt if no snapshot has left any since clear_leftovers().
  std::optional<std::uint64_t> leftover_bytes() const { return leftover_bytes_; }
  void clear_leftovers() { leftover_bytes_.reset(); }

 private:
  /// Asks the disk once in each turn.
  const DiskSpace::Reading& reading();

  const Context& box_;
  const DiskSpace space_;
  DiskSpace::Reading reading_;
  base::Time read_at_ = base::kNever;
  base::Time reserved_since_ = base::kNever;  // The first extension since the last release.
  bool is_reserve_in_use_ = false;            // Whether it was kept since the last tick.
  std::optional<std::uint64_t> leftover_bytes_;
};

}  // namespace ovid::cluster
