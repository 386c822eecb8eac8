#pragma once

// Scenarios in which a purge is short of disk space.

#include "scenario.hpp"
#include "shared_disk_grid.hpp"

namespace ovid::test::scenarios {

/// The room that docs/operating/erasing.md asks for.
inline void leave_room_for_one_snapshot(SharedDiskGrid& grid) {
  grid.leave_free(grid.replica_bytes() * 3 / 2 + 24 * kMiB);
}

OVID_SCENARIO(boxes_that_share_a_disk_are_purged_in_turn) {
  SharedDiskGrid grid("abc", 1, 24);
  leave_room_for_one_snapshot(grid);
  same(grid.purge(), "");
  grid.check_values();
}

OVID_SCENARIO(a_purge_of_many_shards_needs_room_for_one) {
  SharedDiskGrid grid("a", 8, 32);
  leave_room_for_one_snapshot(grid);
  same(grid.purge(), "");
  grid.check_values();
}

OVID_SCENARIO(a_purge_of_many_shards_leaves_room_for_clients) {
  SharedDiskGrid grid("a", 16, 160);
  grid.leave_free(140 * kMiB);
  const std::uint64_t used = grid.volume.used_bytes();
  for (grid.begin_purge(); !grid.has_purge_ended(); grid.run(10))
    require(grid.volume.used_bytes() < used + 95 * kMiB, "the purge takes most of the room");
  same(grid.await_purge(), "");
}

OVID_SCENARIO(many_boxes_wait_for_each_others_long_purges) {
  SharedDiskGrid grid("abcde", 4, 12);
  leave_room_for_one_snapshot(grid);
  grid.rounds_per_plan = 30;
  same(grid.purge(), "");
}

/// Each purge takes about three times as long as the other box would wait for it.
OVID_SCENARIO(a_long_purge_gives_way_to_another_box) {
  SharedDiskGrid grid("ab", 16, 16);
  leave_room_for_one_snapshot(grid);
  grid.rounds_per_plan = 30;
  same(grid.purge(), "");
}

OVID_SCENARIO(snapshots_that_begin_together_do_not_all_go_on) {
  SharedDiskGrid grid("abc", 1, 96);
  grid.leave_free(grid.replica_bytes() * 5 / 2);
  same(grid.purge(), "");
}

OVID_SCENARIO(a_purge_frees_its_snapshot_when_another_program_takes_the_room) {
  SharedDiskGrid grid("a", 1, 32);
  const std::uint64_t used = grid.volume.used_bytes();
  grid.purge_until_written(12 * kMiB);
  grid.leave_free(12 * kMiB);
  contains(grid.await_purge(), "of free space");
  require(grid.volume.used_bytes() < used + kMiB, "the abandoned snapshot is freed");
  leave_room_for_one_snapshot(grid);
  same(grid.purge(), "");
  grid.check_values();
}

OVID_SCENARIO(a_box_frees_its_snapshot_although_the_disk_has_no_room_for_a_segment) {
  SharedDiskGrid grid("a", 1, 32);
  grid.purge_until_written(12 * kMiB);
  grid.leave_free(4 * kMiB);
  contains(grid.await_purge(), "of free space");
  grid.check_values();
  leave_room_for_one_snapshot(grid);
  same(grid.purge(), "");
}

OVID_SCENARIO(boxes_start_beside_half_written_snapshots_on_a_full_disk) {
  SharedDiskGrid grid("abc", 1, 32);
  const std::uint64_t used = grid.volume.used_bytes();
  grid.purge_until_written(3 * 20 * kMiB);
  grid.crash("abc");
  grid.leave_free(0);
  grid.start("abc");
  grid.await_used_below(used + kMiB);
  grid.run(3000);
  grid.check_values();
  grid.leave_free(12 * kMiB);
  contains(grid.purge(), "of free space");
  leave_room_for_one_snapshot(grid);
  same(grid.purge(), "");
}

OVID_SCENARIO(an_ordinary_snapshot_waits_until_it_fits) {
  SharedDiskGrid grid("a", 1, 32);
  grid.rewrite(28 * kMiB);
  grid.leave_free(30 * kMiB);
  grid.rewrite(6 * kMiB);
  grid.run(25'000);
  const std::uint64_t used = grid.volume.used_bytes();
  leave_room_for_one_snapshot(grid);
  grid.await_used_below(used - 16 * kMiB);
  grid.check_values();
}

OVID_SCENARIO(what_is_deleted_between_abandoned_snapshots_is_purged) {
  SharedDiskGrid grid("a", 1, 16);
  for (const bool deletes : {false, true}) {
    if (deletes) {
      grid.store_secrets();
      grid.overwrite_secrets();
    }
    grid.purge_until_written(4 * kMiB);
    grid.leave_free(0);
    if (!deletes) contains(grid.await_purge(), "of free space");
    grid.run(500);
    leave_room_for_one_snapshot(grid);
  }
  same(grid.await_purge(), "");
}

OVID_SCENARIO(a_purge_ends_although_its_room_is_always_taken_away) {
  SharedDiskGrid grid("a", 1, 4);
  const std::uint64_t used = grid.volume.used_bytes();
  grid.begin_purge();
  bool is_taken = false;
  for (int rounds = 0; !grid.has_purge_ended(); ++rounds, grid.run(10)) {
    require(rounds < 12'000, "the purge does not end");
    const bool has_grown = grid.volume.used_bytes() > used + kMiB;
    if (std::exchange(is_taken, has_grown) != has_grown) grid.leave_free(is_taken ? 0 : 100 * kMiB);
  }
  contains(grid.await_purge(), "which other writers keep taking");
}

OVID_SCENARIO(a_purge_without_room_ends_while_the_disk_keeps_filling) {
  SharedDiskGrid grid("a", 1, 64);
  grid.begin_purge();
  for (std::uint64_t seconds = 0; !grid.has_purge_ended(); ++seconds) {
    require(seconds < 60, "the purge does not end");
    grid.leave_free((100 - seconds) * kMiB);
    grid.run(1000);
  }
  contains(grid.await_purge(), "of free space");
}

OVID_SCENARIO(purges_of_a_shared_disk_survive_crashes_and_writes) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    SharedDiskGrid grid("abc", static_cast<std::uint16_t>(1 + seed % 3), 16, seed);
    for (int crashes = 0; crashes < 3; ++crashes) {
      grid.store_secrets();
      grid.overwrite_secrets();
      leave_room_for_one_snapshot(grid);
      grid.purge_until_written(grid.below(4 * kMiB));
      grid.rewrite(grid.below(kMiB));
      grid.run(static_cast<int>(grid.below(1000)));
      const std::uint64_t first = grid.below(3);
      const std::string boxes = std::string("abc").substr(first, 1 + grid.below(3));
      grid.crash(boxes, grid.below(2) == 0);
      grid.restart(boxes);
      grid.run(3000);
      grid.await_purge();
    }
    leave_room_for_one_snapshot(grid);
    same(grid.purge(), "");
    grid.check_values();
  }
}

}  // namespace ovid::test::scenarios
