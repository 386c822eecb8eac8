// The background work of an application shares its shards with calls, and large steps commit.

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "application_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test::background {
namespace {

/// A message and a sync each take 10 ms of the grid's time, so an idle shard needs up to 100 ms.
constexpr std::int64_t kCallMsMax = 200;

TEST(Background, AFanOutDelaysNeitherCallsNorABackup) {
  ApplicationGrid grid;
  grid.fan_out("list", 2500);
  grid.run(200);
  EXPECT_LE(grid.slowest_call(), kCallMsMax);
  bool has_image = false;
  grid['a'].supervisor->backup(grid.group('a'), [&](const auto& image) { has_image = !!image; });
  grid.run(kCallMsMax);
  EXPECT_TRUE(has_image);
  EXPECT_LT(grid.runs["take"], 2500);
  grid.until([&] { return grid.runs["take"] == 2500; });
}

TEST(Background, SeveralSendingShardsShareOneReceiver) {
  ApplicationGrid grid(3);
  grid.on("ring", [](const Event& event, Outcome& outcome) {
    for (int i = 0; i < 300; ++i)
      outcome.sends.push_back({{"Box", event.entity.key + "-" + std::to_string(i)}, "take", "[]"});
  });
  grid.fan_out("list", 12, "ring");
  grid.run(300);
  EXPECT_LE(grid.slowest_call(), kCallMsMax);
  EXPECT_LT(grid.runs["take"], 3600);
  grid.until([&] { return grid.runs["take"] == 3600; });
}

TEST(Background, TasksThatEndTogetherDelayNoCall) {
  ApplicationGrid grid;
  grid.on("take", [](const Event&, Outcome& outcome) {
    outcome.tasks.assign(4, {"work", "[]", entities::Continuation{"done", "[]"}});
  });
  grid.fan_out("list", 400);
  grid.until([&] { return grid.tasks->running.size() == 1600; });
  grid.tasks->end_all({.text = "1"});
  EXPECT_LE(grid.slowest_call(), kCallMsMax);
  EXPECT_LT(grid.runs["done"], 1600);
  grid.until([&] { return grid.runs["done"] == 1600; });
}

TEST(Background, SendsGetAFairShareOfAShardThatCallsSaturate) {
  ApplicationGrid grid;
  grid.fan_out("list", 2500);
  std::vector<TestGrid::Pending> clients(100);
  for (int round = 0; round < 150; ++round, grid.run(10))
    for (TestGrid::Pending& each : clients)
      if (!each || *each) each = grid.begin('b', "Box/other/act");
  ASSERT_LT(grid.runs["take"], 2500);
  EXPECT_GT(3 * grid.runs["take"], grid.runs["act"]);
  EXPECT_GT(3 * grid.runs["act"], grid.runs["take"]);
}

TEST(Background, EndlessLoopsOfSendsStarveNeitherTaskResultsNorTimers) {
  ApplicationGrid grid;
  grid.start_tasks(200);
  grid.on("take", [](const Event& event, Outcome& outcome) {
    outcome.sends = {{event.entity, "take", "[]"}};
  });
  grid.fan_out("list", 1000);
  grid.act("clock", [](Outcome& outcome) { outcome.timers = {{"ring", "[]", 200ms}}; });
  const int before = grid.runs["take"];
  grid.tasks->end_all({.text = "1"});
  grid.until([&] { return grid.runs["done"] == 200; });
  EXPECT_GT(grid.runs["take"] - before, 50);
  EXPECT_LT(grid.runs["take"] - before, 800);
  EXPECT_EQ(grid.runs["ring"], 1);
}

TEST(Background, AnUnavailableShardDelaysNoSendsToAnother) {
  ApplicationGrid grid(2, 1);
  const auto box_of = [&](const std::string& key) {
    const std::uint16_t slot = entities::slot_of(entities::partition_of(key));
    const auto owner = grid.layout().owner("x", {slot, static_cast<std::uint16_t>(slot + 1)});
    return static_cast<char>('a' + grid.layout().groups.at(owner.group).boxes.front());
  };
  std::map<char, std::vector<std::string>> keys;
  for (int i = 0; i < 400; ++i) keys[box_of(std::to_string(i))].push_back(std::to_string(i));
  ASSERT_EQ(keys.size(), 2U);
  const auto& [near, reachable] = *keys.begin();
  const std::string far(1, keys.rbegin()->first);
  ASSERT_NE(far, "a");
  grid.kill(far);
  grid.fan_out(reachable.front(), 400);
  grid.run(1500);
  EXPECT_EQ(grid.runs["take"], std::ssize(keys.at(near)));
  grid.run(12'000);
  grid.start(far);
  grid.until([&] { return grid.runs["take"] == 400; });
}

/// The handler sets a timer that sends so many bytes to its own entity, and then calls `then`.
void plan_large_step(ApplicationGrid& grid, std::size_t bytes, const std::function<void()>& then) {
  constexpr std::size_t kSends = 32;
  grid.on("ring", [=](const Event& event, Outcome& outcome) {
    const std::string arguments = "[\"" + std::string(bytes / kSends, 'x') + "\"]";
    outcome.sends.assign(kSends, {event.entity, "take", arguments});
    then();
  });
  grid.act("large", [](Outcome& outcome) { outcome.timers = {{"ring", "[]", 100ms}}; });
  grid.until([&] { return grid.runs["ring"] > 0; });
}

TEST(LargeStep, CrossesASlowNetworkOnceAndFailsNoCall) {
  constexpr std::size_t kBytes = 4'000'000;
  ApplicationGrid grid;
  grid['a'].bytes_per_round = 20'000;
  std::size_t sent = 0;
  plan_large_step(grid, kBytes, [&] { sent = grid['a'].sent_bytes; });
  const auto write = grid.begin('b', "Box/other/act", "x", cluster::Calls::kReplyTimeout);
  const auto read = grid.begin('c', "Box/other/state", "x", cluster::Calls::kReplyTimeout);
  std::size_t queued_max = 0;
  grid.until([&] {
    std::size_t queued = 0;
    for (const agent::Send& each : grid['a'].sent) queued += each.contents.size();
    queued_max = std::max(queued_max, queued);
    return grid.runs["take"] > 0;
  });
  EXPECT_LT(grid['a'].sent_bytes - sent, kBytes * 22 / 10);
  EXPECT_LT(queued_max, 2'000'000U);
  EXPECT_EQ(grid.await(write), "ok null");
  contains(grid.await(read), "ok ");
  EXPECT_EQ(grid.runs["ring"], 1);
}

TEST(LargeStep, ThatStallsEachLeaderCommitsAfterAFewFailovers) {
  constexpr auto kStall = 2s;
  ApplicationGrid grid;
  std::map<char, base::Time> stalled;
  plan_large_step(grid, 1'000'000, [&] {
    grid.clock_errors[grid.stepping].monotonic += kStall;
    grid[grid.stepping].frozen = grid[grid.stepping].muted = true;
    stalled[grid.stepping] = grid.now();
  });
  // The second leader stalls before the first has reported why it was deposed.
  for (; grid.runs["take"] < 32 && grid.runs["ring"] < 6; grid.run(10))
    std::erase_if(stalled, [&](const auto& each) {
      const auto& [box, since] = each;
      if (grid.now() == since + 600ms) grid.mute(box);
      if (grid.now() < since + kStall) return false;
      grid.clock_errors[box].monotonic -= kStall;
      grid.reconnect(box);
      return true;
    });
  EXPECT_EQ(grid.runs["take"], 32);
  EXPECT_LE(grid.runs["ring"], 3);
}

}  // namespace
}  // namespace ovid::test::background
