// Whether a store runs scripts, in grids whose boxes may lack Lua.
#include "probe.hpp"
#include <gtest/gtest.h>

#include "agents/kvs/script.hpp"
#include "replication/cluster/layout/controller.hpp"

namespace ovid::test {
namespace {

const std::optional<std::string>& no_lua() {
  static const std::optional<std::string> kObstacle = "it lacks Lua";
  return kObstacle;
}

class BoxesWithoutLua : public testing::Test {
 protected:
  void SetUp() override {
    if (agents::script_obstacle()) GTEST_SKIP() << *agents::script_obstacle();
    lacking_kind_.script_obstacle = no_lua;
  }

  /// The boxes that are named in capitals lack Lua.
  void start(std::string_view boxes) {
    for (const char each : boxes) {
      grid.kinds = kinds_;
      if (each < 'a') grid.kinds = [this](const std::string&) { return &lacking_kind_; };
      grid.start(std::string(1, static_cast<char>(each | 0x20)));
    }
    grid.run(2000);
  }
  std::string start_error(std::string_view boxes) {
    return error_of([&] { start(boxes); });
  }
  std::string increment(const std::string& key = "n", const std::string& store = "x") {
    return grid.call('a', resp::command({"eval", "return redis.call('incr', KEYS[1])", "1", key}),
                     store);
  }
  void expect_refusals() {
    for (const char* key : {"a", "b", "c", "d"})
      EXPECT_EQ(increment(key), agents::kScriptsOffError) << key;
  }
  void apply() {
    grid.apply();
    grid.settle();
  }
  cluster::Image backup() {
    std::optional<cluster::Image> image;
    for (const char box : {'a', 'b', 'c'})
      grid[box].supervisor->backup(grid.group('a'), [&](auto taken) {
        if (taken) image = taken->image.listed();
      });
    grid.until([&] { return image.has_value(); });
    return *image;
  }
  void restore(const cluster::Image& image) {
    grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore("x", {image}, true, token);
    });
    grid.settle();
  }

  ProbeGrid grid{kStore, false, ""};

 private:
  const cluster::FindKind kinds_ = grid.kinds;
  cluster::Kind lacking_kind_ = *kinds_(kStore);
};

TEST_F(BoxesWithoutLua, OneFounderTurnsScriptsOffForTheLifeOfTheStore) {
  start("abC");
  expect_refusals();
  for (int i = 0; i < 10; ++i) grid.call('a', "put k " + std::string(1000, 'v'));  // a snapshot
  grid.kill("abc");
  start("abc");
  expect_refusals();
  grid.place("abc", 3, 4);
  apply();
  expect_refusals();
  grid.place("abd", 3, 2);
  start("D");
  apply();
  expect_refusals();
  EXPECT_TRUE(grid['d'].supervisor->calls().refuses_scripts("x"));
}

TEST_F(BoxesWithoutLua, ARefusedScriptUndoesItsTransaction) {
  start("ABC");
  const std::string commands =
      resp::command({"set", "k", "v"}) + resp::command({"eval_ro", "return 1", "1", "k"});
  EXPECT_EQ(grid.call('a', std::string(resp::kMulti) + commands + std::string(resp::kExec)),
            agents::kScriptsOffError);
  EXPECT_EQ(grid.call('a', resp::command({"exists", "k"})), ":0\r\n");
}

TEST_F(BoxesWithoutLua, OneRefusesAStoreWithScriptsAndKeepsItsData) {
  start("abc");
  EXPECT_EQ(increment(), ":1\r\n");
  grid.run(500);
  grid.kill("abc");
  contains(start_error("C"), "box c cannot host x: that store runs Lua scripts, but it lacks Lua");
  EXPECT_TRUE(grid['c'].unsynced.empty());
  start("ac");
  EXPECT_EQ(increment(), ":2\r\n");
}

TEST_F(BoxesWithoutLua, OneIsNotToldToEmptyADirectoryThatAnotherAgentNeeds) {
  start("abc");
  grid.kill("c");
  contains(start_error("C"), "and then start it with an empty directory");
  grid.kill("c");
  start("c");
  grid.spec.agents["y"] = grid.spec.agents["x"];
  grid.spec.agents["y"].boxes = {"c"};
  grid.spec.agents["y"].replicas = 1;
  apply();
  grid.run(500);
  grid.kill("c");
  contains(start_error("C"), "Do not empty its directory, which y needs");
}

TEST_F(BoxesWithoutLua, AChangeThatMovesAStoreToAJoinedOneIsRefused) {
  grid.spec.agents["x"].boxes = {"a"};
  grid.spec.agents["x"].replicas = 1;
  start("abC");
  grid.spec.agents["x"].boxes = {"c"};
  contains(error_of([&] { grid.apply(); }), "box c cannot host x");
  EXPECT_EQ(increment(), ":1\r\n");
}

TEST_F(BoxesWithoutLua, AWipedOneGetsNoDataUntilTheStoreHasLeftIt) {
  start("abc");
  EXPECT_EQ(increment(), ":1\r\n");
  grid.wipe("c");
  contains(start_error("C"), "box c cannot host x");
  EXPECT_EQ(grid.layout('c').grid, 0U);
  grid.kill("c");
  grid.run(2000);
  grid.spec.agents["x"].boxes = {"a", "b"};
  grid.spec.agents["x"].replicas = 2;
  apply();
  start("C");
  EXPECT_NE(grid.layout('c').grid, 0U);
  EXPECT_EQ(increment(), ":2\r\n");
}

TEST_F(BoxesWithoutLua, AChangeWaitsForAnAddedOneToGetLua) {
  start("abc");
  grid.place("abd", 3);
  start("D");
  grid.apply();
  grid.run(3000);
  contains(progress_of(grid.layout(), grid['a'].supervisor->reports()), "box d cannot host x");
  EXPECT_EQ(increment(), ":1\r\n");
  grid.kill("d");
  start("d");
  grid.settle();
  EXPECT_EQ(increment(), ":2\r\n");
}

TEST_F(BoxesWithoutLua, OneThatHasNoReplicaDecidesNothingAndGetsNone) {
  grid.place("abc", 1);
  start("aBC");
  EXPECT_EQ(increment(), ":1\r\n");
  grid.place("abc", 3);
  contains(error_of([&] { grid.apply(); }), "cannot host x");
}

TEST_F(BoxesWithoutLua, OneMayUploadARestoreForOthers) {
  grid.spec.agents["x"].boxes = {"a"};
  grid.spec.agents["x"].replicas = 1;
  start("aBC");
  grid.kill("a");
  grid.run(2000);  // so that another box leads the controller
  start("a");
  EXPECT_EQ(increment(), ":1\r\n");
  ASSERT_NE(leader_of(grid['a'].supervisor->reports(), grid.layout().controller()), 0);
  restore(backup());
  EXPECT_EQ(increment(), ":2\r\n");
}

TEST_F(BoxesWithoutLua, EachNewStoreIsDecidedByItsOwnFounders) {
  start("abC");
  grid.spec.agents["y"] = grid.spec.agents["z"] = grid.spec.agents["x"];
  grid.spec.agents["y"].boxes = {"a"};
  grid.spec.agents["y"].replicas = 1;
  apply();
  EXPECT_EQ(increment("n", "y"), ":1\r\n");
  EXPECT_EQ(increment("n", "z"), agents::kScriptsOffError);

  grid.kill("c");
  start("c");
  const auto removed = grid.spec.agents.extract("z");
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.apply(grid.spec, box.layout().version, true, token, false);
  });
  grid.settle();
  EXPECT_EQ(grid.layout().scripts_off, std::set<std::string>{"x"});
  grid.spec.agents["z"] = removed.mapped();
  apply();
  EXPECT_EQ(increment("n", "z"), ":1\r\n");
}

TEST_F(BoxesWithoutLua, ABackupRecordsTheSettingAndARestoreKeepsThatOfItsTarget) {
  start("abc");
  EXPECT_EQ(increment(), ":1\r\n");
  EXPECT_FALSE(backup().scripts_off);
  const cluster::Image with_scripts = backup();
  grid.wipe("abc");
  start("Abc");
  restore(with_scripts);
  expect_refusals();
  const cluster::Image without_scripts = backup();
  EXPECT_TRUE(without_scripts.scripts_off);
  grid.wipe("abc");
  start("abc");
  restore(without_scripts);
  EXPECT_EQ(increment(), ":2\r\n");
}

TEST_F(BoxesWithoutLua, AStoreOfLevelTwoRunsScriptsAlsoAfterAnUpgrade) {
  grid.levels['b'] = {2, 2};
  contains(start_error("abC"), "box c cannot host x");
  grid.kill("bc");
  grid.levels.clear();
  start("bc");
  EXPECT_EQ(grid.layout().level, 2);
  EXPECT_EQ(increment(), ":1\r\n");
  grid.operate([](cluster::Supervisor& box, std::uint64_t token) { return box.upgrade(3, token); });
  grid.settle();
  EXPECT_EQ(grid.layout().level, 3);
  EXPECT_EQ(increment(), ":2\r\n");
  grid.kill("c");
  contains(start_error("C"), "box c cannot host x");
}

}  // namespace
}  // namespace ovid::test
