#pragma once

// The wait of a purge for room on a disk. Other boxes, also those of other services, may be purging
// the same disk, and only its free space tells of them.

#include <algorithm>
#include <cstdint>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// It serves one step of a purge, such as the snapshot of one replica, and always expires.
class RoomWait {
 public:
  /// The room is too small. The wait lasts while it keeps changing, as it does
  /// during another purge. So it does while clients fill the disk, which is why it has a limit.
  void record_shortage(std::uint64_t room, base::Time now) {
    constexpr std::uint64_t kChangeBytesMin = std::uint64_t{4} << 20;
    must_draw_ = true;
    if (short_since_ == base::kNever)
      short_since_ = now;
    else if (std::max(room, room_) - std::min(room, room_) < kChangeBytesMin)
      return;
    room_ = room;
    changed_at_ = now;
  }
  /// Leaves the room to others for long enough that they see it.
  void give_way(base::Time now) {
    must_draw_ = true;
    draw_at_ = now + 3 * kTick;
  }

  /// The room suffices. Returns whether this box takes it now. All that wait see the same room, so
  /// each draws a lot in every tick. A box that loses begins its wait anew.
  bool takes_room(Context& box) {
    constexpr std::uint64_t kTicksPerWin = 4;
    if (!must_draw_) return true;
    if (box.now() < draw_at_) return false;
    draw_at_ = box.now() + kTick;
    short_since_ = base::kNever;
    if (box.next() % kTicksPerWin != 0) return false;
    must_draw_ = false;
    ++retries_;
    return true;
  }

  /// Returns whether the room has been taken away too often.
  bool is_exhausted() const { return must_draw_ && retries_ >= kRetriesMax; }
  bool has_expired(base::Time now, base::Duration patience) const {
    constexpr int kPatiencesMax = 4;
    if (short_since_ == base::kNever) return is_exhausted();
    return is_exhausted() ||
           now >= std::min(changed_at_ + patience, short_since_ + kPatiencesMax * patience);
  }

 private:
  static constexpr int kRetriesMax = 24;

  base::Time short_since_ = base::kNever;  // The first shortage since the room last sufficed.
  base::Time changed_at_{};                // The time of the last change.
  std::uint64_t room_ = 0;                 // The room at that time.
  bool must_draw_ = false;
  base::Time draw_at_{};
  int retries_ = 0;
};

}  // namespace ovid::cluster
