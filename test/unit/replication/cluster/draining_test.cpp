// A planned change of leader repeats no running task, and a crash delays none.

#include <chrono>
#include <string>

#include "application_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test::background {
namespace {

constexpr int kDrainedTasks = 12;

/// Has running tasks in many partitions. None of them times out.
struct BusyGrid : ApplicationGrid {
  explicit BusyGrid(std::uint16_t shards = 1, std::uint16_t replicas = 3,
                    cluster::Levels supported = cluster::kLevels)
      : ApplicationGrid(shards, replicas, supported) {
    code->task().timeout = 1h;
    on("take", [](const Event&, Outcome& outcome) {
      outcome.tasks = {{"work", "[]", entities::Continuation{"done", "[]"}}};
    });
    fan_out("list", kDrainedTasks);
    until([&] { return tasks->starts == kDrainedTasks; });
  }

  char leader(char asked = 'a') {
    return static_cast<char>('a' + *leader_of((*this)[asked].supervisor->reports(), group(asked)));
  }
  static char other_than(char box) { return box == 'a' ? 'b' : 'a'; }
  /// Returns whether the box has drained within this time.
  bool drains(char box, int ms) {
    for (; ms > 0 && !(*this)[box].supervisor->drain(); ms -= 10) run(10);
    return ms > 0;
  }
  void expect_each_task_once() {
    tasks->end_all({.text = "1"});
    until([&] { return runs["done"] == kDrainedTasks; });
    run(1000);
    EXPECT_EQ(tasks->starts, kDrainedTasks);
  }
};

TEST(Draining, ALeaderHandsOverAtOnceAndServesUntilItsTasksHaveEnded) {
  BusyGrid grid;
  const char old = grid.leader();
  EXPECT_FALSE(grid.drains(old, 1000));
  EXPECT_NE(grid.leader(), old);
  EXPECT_LE(grid.slowest_call(), 200);
  grid.expect_each_task_once();
  EXPECT_TRUE(grid.drains(old, 10));
}

TEST(Draining, AFailbackRepeatsNoTaskHoweverLongItRuns) {
  for (const cluster::Level level : {cluster::kLevels.max, cluster::Level{4}}) {
    ApplicationGrid grid(1, 3, {cluster::kLevels.min, level});
    grid.code->task().timeout = 1h;
    grid.kill("a");
    grid.run(1000);
    grid.start("a");
    grid.run(1000);
    grid.start_tasks(kDrainedTasks);
    grid.run(45'000);
    // Without draining, the failback waits for the tasks.
    EXPECT_EQ(grid.status('a').leads, level >= agent::kDrainLevel);
    grid.tasks->end_all({.text = "1"});
    grid.until([&] { return grid.runs["done"] == kDrainedTasks && grid.status('a').leads; });
    EXPECT_EQ(grid.tasks->starts, kDrainedTasks);
  }
}

TEST(Draining, TheOnlyReplicaServesAllBoxesAndStartsNoTask) {
  BusyGrid grid(1, 1);
  const char only = grid.leader();
  EXPECT_FALSE(grid.drains(only, 1000));
  grid.fan_out("other", 1);
  EXPECT_LE(grid.slowest_call(), 200);
  grid.expect_each_task_once();
  EXPECT_TRUE(grid.drains(only, 10));
}

TEST(Draining, TasksThatOutlastTheDrainTimeRunAgain) {
  BusyGrid grid;
  const char old = grid.leader();
  EXPECT_FALSE(grid.drains(old, 19'900));
  EXPECT_EQ(grid.tasks->starts, kDrainedTasks);
  EXPECT_TRUE(grid.drains(old, 500));
  grid.run(500);
  EXPECT_EQ(grid.tasks->starts, 2 * kDrainedTasks);
}

TEST(Draining, TheLossOfTheFormerLeaderEndsTheHold) {
  BusyGrid grid;
  const char old = grid.leader();
  EXPECT_FALSE(grid.drains(old, 1000));
  grid.kill({&old, 1});
  grid.run(300);
  EXPECT_EQ(grid.tasks->starts, 2 * kDrainedTasks);
}

TEST(Draining, ABoxVotesForADrainingPeerButDoesNotWaitWithoutAMajority) {
  BusyGrid grid;
  const char old = grid.leader();
  EXPECT_FALSE(grid.drains(old, 10));
  EXPECT_FALSE(grid.drains(BusyGrid::other_than(old), 1000));
  for (const char box : {'a', 'b', 'c'})
    if (box != old) grid.kill({&box, 1});
  EXPECT_TRUE(grid.drains(old, 10));
}

TEST(Draining, ReshardingRepeatsNoTask) {
  for (const std::uint16_t shards : {std::uint16_t{1}, std::uint16_t{3}}) {
    BusyGrid grid(2);
    grid.place("abc", 3, shards);
    grid.apply();
    grid.settle();
    grid.expect_each_task_once();
  }
}

TEST(Draining, ABoxIsRemovedOnlyAfterItsTasks) {
  BusyGrid grid(1, 1);
  const char old = grid.leader();
  std::string rest = "abc";
  std::erase(rest, old);
  grid.place(rest, 1);
  grid.apply();
  grid.run(5000);
  EXPECT_NE(grid.leader(rest[0]), old);
  EXPECT_TRUE(grid.layout(rest[0]).change.has_value());
  grid.expect_each_task_once();
  EXPECT_FALSE(grid.layout(rest[0]).change.has_value());
}

TEST(Draining, OneChangeRemovesABoxAndTheShardThatItLeads) {
  BusyGrid grid(3, 1);
  grid.place("ab", 1, 2);
  grid.apply();
  grid.run(5000);
  grid.expect_each_task_once();
  grid.settle();
}

TEST(Draining, ARequestedDelayOutlastsAFailoverOfAnIdleShardAndNoMore) {
  BusyGrid grid;
  grid.tasks->end_all({entities::TaskResult::End::Failed, "429", 20s});
  grid.run(15'000);
  const char old = grid.leader();
  grid.kill({&old, 1});
  grid.run(4500);
  EXPECT_EQ(grid.tasks->starts, kDrainedTasks);
  grid.run(1500);
  EXPECT_EQ(grid.tasks->starts, 2 * kDrainedTasks);
}

TEST(Draining, NeedsLevelFive) {
  BusyGrid grid(1, 3, {cluster::kLevels.min, 4});
  EXPECT_TRUE(grid.drains(grid.leader(), 10));
}

}  // namespace
}  // namespace ovid::test::background
