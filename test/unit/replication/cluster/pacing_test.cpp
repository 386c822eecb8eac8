// Moves of slots keep pace with the replicas that can follow them.

#include <gtest/gtest.h>

#include "replication/cluster/layout/controller.hpp"

namespace ovid::cluster {
namespace {

TEST(Pacing, AMoveWaitsForAWorkingFollowerThatHasTheLayoutButNotTheImports) {
  Layout layout{.grid = 1, .version = 20};
  layout.spec.boxes = {{"a", 0}, {"b", 1}};
  layout.spec.agents["kv"];
  layout.groups[2] = {.agent = "kv", .boxes = {0, 1}, .slots = SlotSet(1)};
  layout.groups[3] = {.agent = "kv", .shard = 2, .boxes = {0, 1}};
  layout.change.emplace().stage = Stage::MoveSlots;
  layout.change->goals[3] = layout.groups[2];
  Reports reports;
  for (const auto& [name, box] : layout.spec.boxes) {
    reports[box].version = layout.version;
    reports[box].replicas[3] = {.id = 7, .epoch = 1, .voters = {{0, 7}, {1, 7}}, .imported = 19};
  }
  ReplicaStatus& follower = reports[1].replicas[3];
  follower.follows = true;
  EXPECT_TRUE(advance(layout, reports, 1));
  follower.imported = 10;
  EXPECT_FALSE(advance(layout, reports, 1));
  reports[1].disk = DiskHealth::Blocked;
  EXPECT_TRUE(advance(layout, reports, 1));
}

}  // namespace
}  // namespace ovid::cluster
