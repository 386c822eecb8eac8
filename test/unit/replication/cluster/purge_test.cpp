// These tests cover what a purge leaves in the streams of a box, and when it says that it is done.

#include "probe.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

class Purging : public testing::Test {
 protected:
  /// The value is then in the log, and in the last reply to box c.
  void store_value(base::Duration interval = cluster::Tuning().purge_interval) {
    grid.tuning = {.chunk_bytes = 4096, .purge_interval = interval};
    grid.start("abc");
    grid.run(3000);
    same(grid.call('a', "put k confidential"), "ok");
    contains(grid.call('c', "*2\r\n$5\r\nGETEX\r\n$1\r\nk\r\n"), "confidential");
    grid.run(500);
  }
  void overwrite_value() { same(grid.call('a', "put k blank"), "ok"); }

  std::string boxes_with_value(std::string_view boxes = "abc") {
    std::string found;
    for (const char box : boxes)
      for (const auto& [id, stream] : grid[box].disk)
        for (const std::string& value : stream.appended)
          if (value.find("confidential") != value.npos && !found.ends_with(box)) found += box;
    return found;
  }
  std::string purge(char box) {
    ++token;
    grid.until([&] { return grid[box].supervisor->purge(token).has_ended; });
    return grid[box].supervisor->purge(token).obstacle;
  }

  ProbeGrid grid{kStore, false, ""};
  std::uint64_t token = 0;
};

TEST_F(Purging, AQuietShardLosesDeletedDataInOneIntervalAndThenWritesNothing) {
  store_value(std::chrono::seconds(10));
  overwrite_value();
  EXPECT_EQ(boxes_with_value(), "abc");
  grid.run(10'000);
  EXPECT_EQ(boxes_with_value(), "");
  grid.run(12'000);
  const auto syncs = [&] { return grid['a'].syncs + grid['b'].syncs + grid['c'].syncs; };
  const std::uint64_t before = syncs();
  grid.run(30'000);
  EXPECT_EQ(syncs(), before);
  grid.kill("abc");
  grid.start("abc");
  EXPECT_EQ(grid.call('b', "get k"), "blank");
}

TEST_F(Purging, AReplicaThatHasMissedTheDeletionDoesNotClaimSuccess) {
  store_value();
  EXPECT_EQ(purge('b'), "");
  grid.mute('b');
  overwrite_value();
  contains(purge('b'), "is behind");
  grid.reconnect('b');
  EXPECT_EQ(purge('b'), "");
  EXPECT_EQ(boxes_with_value("b"), "");
}

TEST_F(Purging, ANearlyFullDiskGetsNoSnapshotUntilItHasRoom) {
  store_value(std::chrono::seconds(40));
  grid.run(2000);
  overwrite_value();
  grid['b'].free_bytes = 1 << 20;
  contains(purge('b'), "of free space");
  EXPECT_EQ(boxes_with_value("b"), "b");
  grid['b'].free_bytes = 1 << 30;
  grid.run(12'000);
  EXPECT_EQ(boxes_with_value("b"), "");
}

TEST_F(Purging, TheLastReplyToABoxStaysUntilThatBoxReturns) {
  store_value();
  grid.kill("c");
  overwrite_value();
  contains(purge('b'), "last replies to box c");
  EXPECT_EQ(boxes_with_value("b"), "b");
  grid.start("c");
  EXPECT_EQ(purge('b'), "");
  EXPECT_EQ(boxes_with_value("b"), "");
}

TEST_F(Purging, TheLastReplyToARemovedBoxGoes) {
  store_value();
  grid.kill("c");
  overwrite_value();
  grid.place("ab", 2);
  grid.apply();
  grid.settle();
  EXPECT_EQ(purge('b'), "");
  EXPECT_EQ(boxes_with_value("b"), "");
}

TEST_F(Purging, ABoxOfAnEarlierReleaseIsNamedAndGetsNoUnknownMessage) {
  grid.levels['c'] = {cluster::kLevels.min, agent::kPurgeLevel - 1};
  store_value();
  grid.edit = [](char to, std::string& message) {
    EXPECT_FALSE(to == 'c' && message.starts_with("release"));
  };
  contains(purge('b'), "last replies to box c");
}

TEST_F(Purging, TheJournalOfAnInterruptedSnapshotGoesToo) {
  store_value();
  for (int i = 0; i < 100; ++i)
    same(grid.call('a', "put k" + std::to_string(i) + " " + std::string(1000, 'x')), "ok");
  grid.run(500);
  const std::size_t before = grid['b'].disk_bytes();
  grid['b'].supervisor->purge(++token);
  grid.until([&] { return grid['b'].disk_bytes() > before + 20'000; });
  grid.kill("b");
  grid.start("b");
  same(grid.call('a', "put k confidential"), "ok");
  overwrite_value();
  EXPECT_EQ(purge('b'), "");
  EXPECT_EQ(boxes_with_value("b"), "");
}

}  // namespace
}  // namespace ovid::test
