#include "replication/cluster/replica/snapshot_room.hpp"

#include <algorithm>
#include <chrono>
#include <limits>

namespace ovid::cluster {
namespace {

constexpr std::uint64_t kUnlimitedRoom = std::numeric_limits<std::uint64_t>::max() / 2;
/// A compaction copies a segment before it removes it, and a start copies the last one.
constexpr std::uint64_t kSegmentRoomBytes = std::uint64_t{10} << 20;
/// After a crash in a compaction, both copies exist at once.
constexpr std::uint64_t kReserveBytes = 2 * kSegmentRoomBytes;
/// Boxes that extend their reserves at the same time count the same free bytes, so steps are small.
constexpr std::uint64_t kReserveStepBytesMin = std::uint64_t{4} << 20;
constexpr std::uint64_t kFreeBytesPerReserveStep = 16;
/// The free space that an extension leaves.
constexpr std::uint64_t kUnreservedBytes = std::uint64_t{16} << 20;
/// A file system may be unable to allocate a reserve.
constexpr base::Duration kReserveTimeout = std::chrono::seconds(2);
/// A purge leaves a quarter of its snapshot's size, up to this, for what others write at once.
constexpr std::uint64_t kPurgeMarginBytesMax = std::uint64_t{32} << 20;

}  // namespace

const DiskSpace::Reading& SnapshotRoom::reading() {
  if (std::exchange(read_at_, box_.now()) != box_.now()) reading_ = space_.read();
  return reading_;
}

std::uint64_t SnapshotRoom::bytes() {
  if (!space_.read) return kUnlimitedRoom;
  return std::min(reading().free_bytes, kUnlimitedRoom) + reading().reserved_bytes;
}

std::uint64_t SnapshotRoom::needed_for(std::uint64_t snapshot_bytes) {
  return snapshot_bytes + snapshot_bytes / 3 + kReserveBytes + kReserveStepBytesMin / 4;
}

std::uint64_t SnapshotRoom::advised_for(std::uint64_t snapshot_bytes) {
  return snapshot_bytes + snapshot_bytes / 2 + kReserveBytes + kReserveStepBytesMin;
}

/// Of the snapshots that share a disk, the one with the most room to spare fails this test last. By
/// then the others have been abandoned, so it completes. An ordinary snapshot gets a smaller margin
/// than a purge's, because the journal grows without it.
bool SnapshotRoom::fits(const Snapshot& snapshot) {
  const std::uint64_t margin =
      snapshot.is_of_purge ? kReserveBytes + std::min(snapshot.bytes / 4, kPurgeMarginBytesMax)
                           : std::min(snapshot.bytes, kSegmentRoomBytes);
  return bytes() >= snapshot.unwritten_bytes + margin;
}

bool SnapshotRoom::fits_compaction() {
  return bytes() >= kSegmentRoomBytes;
}

bool SnapshotRoom::extend_reserve() {
  if (!space_.read) return true;
  keep_reserve();
  const auto [free_bytes, reserved_bytes] = reading();
  const std::uint64_t step = std::max(kReserveStepBytesMin, free_bytes / kFreeBytesPerReserveStep);
  if (reserved_bytes < kReserveBytes && free_bytes < kUnreservedBytes + step) return true;
  reserved_since_ = std::min(reserved_since_, box_.now());
  if (reserved_bytes >= kReserveBytes) return true;
  space_.resize_reserve(std::min(kReserveBytes, reserved_bytes + step));
  return box_.now() >= reserved_since_ + kReserveTimeout;
}

/// The reserve must not be what fills the disk for others. A part of it stays for as long as
/// possible, or else other boxes would take the room that a compaction needs again and again.
void SnapshotRoom::keep_reserve() {
  is_reserve_in_use_ = true;
  if (reserved_since_ == base::kNever || reading().free_bytes >= kSegmentRoomBytes) return;
  reading().free_bytes < kReserveStepBytesMin ? release_reserve() : shrink_reserve();
}

void SnapshotRoom::shrink_reserve() {
  if (reserved_since_ != base::kNever)
    space_.resize_reserve(std::min(reading().reserved_bytes, kSegmentRoomBytes));
}

void SnapshotRoom::release_reserve() {
  if (std::exchange(reserved_since_, base::kNever) != base::kNever) space_.resize_reserve(0);
}

void SnapshotRoom::tick() {
  if (!std::exchange(is_reserve_in_use_, false)) release_reserve();
}

}  // namespace ovid::cluster
