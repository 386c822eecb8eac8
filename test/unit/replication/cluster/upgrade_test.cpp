// Raising the level of a grid, and its races with boxes that return to the old program.
#include "replication/cluster/layout/upgrade.hpp"

#include "probe.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

class RaisingTheLevel : public testing::Test {
 protected:
  RaisingTheLevel() {
    for (const char box : {'a', 'b', 'c'}) restart(box, newer);
    grid.run(2000);
    leader = static_cast<char>(
        'a' + leader_of(grid['a'].supervisor->reports(), grid.layout().controller()).value());
    last = leader == 'c' ? 'b' : 'c';
  }

  void restart(char box, cluster::Levels levels) {
    grid.kill({&box, 1});
    start(box, levels);
  }
  void start(char box, cluster::Levels levels) {
    grid.levels[box] = levels;
    grid.start({&box, 1});
  }
  cluster::Supervisor::Refusal submit() { return grid[leader].supervisor->upgrade(newer.max, 77); }
  void begin() {
    ASSERT_EQ(submit(), cluster::Supervisor::Refusal());
    grid.until([&] { return grid.layout(leader).is_upgrading(); });
  }
  cluster::Level final_level() {
    grid.until([&] { return !grid.layout(leader).change; });
    grid.run(1000);
    return grid.layout(leader).level;
  }

  const cluster::Levels older = cluster::kLevels;
  const cluster::Levels newer{older.min, static_cast<cluster::Level>(older.max + 1)};
  ProbeGrid grid{kStore};
  char leader = 0;  // of the controller
  char last = 0;    // another box
};

TEST_F(RaisingTheLevel, NeedsEveryBoxUpAndNew) {
  grid.kill({&last, 1});
  contains(submit().at(0), "is down");
  start(last, older);
  grid.run(500);
  contains(submit().at(0), "does not support level");
}

TEST_F(RaisingTheLevel, ABoxThatIsRolledBackBeforeItsPledgeIsDurableAbortsTheRaise) {
  grid[last].disk_hangs = true;
  begin();
  grid.run(5000);
  EXPECT_TRUE(grid.layout(last).is_upgrading());
  restart(last, older);
  EXPECT_EQ(final_level(), older.max);
  EXPECT_TRUE(grid.layout(leader).aborted);
  for (const char box : {'a', 'b', 'c'}) restart(box, older);  // no pledge remains
  grid.run(2000);
  EXPECT_EQ(grid.call('a', "put k v"), "ok");
}

TEST_F(RaisingTheLevel, ABoxThatHasPledgedRefusesTheOldProgramAndWritesNothing) {
  grid[last].disk_hangs = true;
  begin();
  grid.run(500);
  const auto pledged = static_cast<char>('a' + 'b' + 'c' - leader - last);
  contains(error_of([&] { restart(pledged, older); }), "has begun to raise this box");
  EXPECT_TRUE(grid[pledged].unsynced.empty());
  grid[last].disk_hangs = false;
  grid.run(2000);
  EXPECT_TRUE(grid.layout(leader).is_upgrading());
  start(pledged, newer);
  EXPECT_EQ(final_level(), newer.max);
  contains(error_of([&] { restart(pledged, older); }), "the grid of this store is at level");
  EXPECT_TRUE(grid[pledged].unsynced.empty());
}

TEST_F(RaisingTheLevel, AnOldProgramWithAnEmptyDirectoryGetsNoData) {
  begin();
  EXPECT_EQ(final_level(), newer.max);
  grid.wipe({&last, 1});
  start(last, older);
  contains(error_of([&] { grid.run(1000); }), "the grid is at level");
  EXPECT_EQ(grid.layout(last).grid, 0U);
}

TEST_F(RaisingTheLevel, PeersRememberWhyAnOldProgramHasExitedUntilItIsReplaced) {
  const auto reason = [&] {
    return exit_reason(grid.layout('b'), grid['b'].supervisor->reports(), "a");
  };
  begin();
  EXPECT_EQ(final_level(), newer.max);
  grid.wipe("a");  // in each round its messages arrive first, so its report leaves before it exits
  start('a', older);
  contains(error_of([&] { grid.run(1000); }), "the grid is at level");
  grid.kill("a");
  grid.run(1000);
  contains(reason(), "is too old for level");
  start('a', newer);
  grid.run(1000);
  EXPECT_EQ(reason(), "");
}

TEST_F(RaisingTheLevel, DataOfAHigherLevelIsRefusedWithTheRemedy) {
  cluster::Image image{cluster::SlotSet(1)};
  image.level = newer.max;
  contains(grid[leader].supervisor->restore("x", {image}, true, 78).at(0), "`ovid upgrade`");
}

TEST_F(RaisingTheLevel, ExcludesOtherChangesUntilItIsAborted) {
  grid[last].disk_hangs = true;
  begin();
  cluster::Supervisor& box = *grid[leader].supervisor;
  contains(box.apply(grid.spec, box.layout().version, false, 78, false).at(0), "another change");
  EXPECT_TRUE(box.abort().empty());
  EXPECT_EQ(final_level(), older.max);
}

TEST_F(RaisingTheLevel, ANewGridIsFoundedAtTheLevelThatAllBoxesSupport) {
  for (const cluster::Levels levels : {older, newer}) {
    grid.wipe("abc");
    grid.levels['c'] = levels;
    grid.start("abc");
    grid.until([&] { return grid.layout().grid != 0; });
    EXPECT_EQ(grid.layout().level, levels.max);
  }
}

}  // namespace
}  // namespace ovid::test
