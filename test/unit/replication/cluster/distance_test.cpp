// A shard whose replicas are far apart does not wait a round trip for each costly step.

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "../../agents/entities/scripted_runner.hpp"
#include "application_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test::background {
namespace {

/// A commit takes about ten rounds of the grid, and a costly handler takes one.
struct DistantGrid : ApplicationGrid {
  DistantGrid() {
    kill("abc");
    kinds = entities::with_runners(kinds, [shared = runner](const auto&...) { return shared; });
    start("abc");
    run(3000);
    for (const char box : {'a', 'b', 'c'}) (*this)[box].delay = 20ms;
    run(1000);
    require(status('a').leads, "another box leads");
    const base::Time began = now();
    same(call('a', "Box/first/act"), "ok null");
    commit_time = now() - began;
    runs.clear();
  }

  void make_costly(const std::string& method) {
    runner->is_slow = [method](const Event& event) { return event.method == method; };
  }
  void work_until(const std::function<bool()>& holds) {
    until([&] { return holds() || (runner->finish(), false); });
  }
  /// Returns how many consecutive commits fit in the time until the method has run so often.
  std::int64_t commits_for(const std::string& method, int count) {
    work_until([&] { return runs[method] > 0; });
    const base::Time began = now();
    work_until([&] { return runs[method] >= count; });
    const base::Time ended = now();
    work_until([&] { return now() > ended + 1s; });
    EXPECT_EQ(runs[method], count);
    return (ended - began) / commit_time;
  }
  void set_timers(int count, const std::vector<entities::TimerChange>& others = {}) {
    act("clock", [&](Outcome& outcome) {
      outcome.timers = others;
      for (int i = 0; i < count; ++i)
        outcome.timers.push_back({"ring", "[" + std::to_string(i) + "]", 6s});
    });
  }

  const std::shared_ptr<entities::ScriptedRunner> runner =
      std::make_shared<entities::ScriptedRunner>(code);
  base::Duration commit_time{};
};

TEST(Distance, CostlyCallsKeepTheWorkerBusy) {
  for (const int entities : {1, 60}) {
    DistantGrid grid;
    grid.make_costly("act");
    for (int i = 0; i < 60; ++i)
      grid.begin("abc"[i % 3], "Box/" + std::to_string(i % entities) + "/act");
    EXPECT_LE(grid.commits_for("act", 60), 8);
  }
}

TEST(Distance, CostlySendsShareTheirRoundTrips) {
  for (const int entities : {1, 60}) {
    DistantGrid grid;
    grid.make_costly("take");
    grid.act("list", [&](Outcome& outcome) {
      for (int i = 0; i < 60; ++i)
        outcome.sends.push_back({{"Box", std::to_string(i % entities)}, "take", "[]"});
    });
    EXPECT_LE(grid.commits_for("take", 60), 20);
  }
}

TEST(Distance, CostlyResultsShareTheirRoundTrips) {
  DistantGrid grid;
  grid.start_tasks(60);
  grid.make_costly("done");
  grid.tasks->end_all({.text = "1"});
  EXPECT_LE(grid.commits_for("done", 60), 20);
}

TEST(Distance, TimersThatAreDueTogetherShareTheirRoundTrips) {
  DistantGrid grid;
  grid.set_timers(300);  // A step has time for five.
  EXPECT_LE(grid.commits_for("ring", 300), 20);
  grid.runs.clear();
  grid.make_costly("ring");
  grid.set_timers(60);
  EXPECT_LE(grid.commits_for("ring", 60), 20);
}

TEST(Distance, ABurstOfTimersAndCallsDoNotHoldEachOtherUp) {
  DistantGrid grid;
  grid.make_costly("ring");
  grid.set_timers(200);
  grid.work_until([&] { return grid.runs["ring"] > 0; });
  const base::Time began = grid.now();
  for (int i = 0; i < 5; ++i) {
    const auto call = grid.begin('a', "Box/other/act");
    grid.work_until([&] { return call->has_value(); });
    EXPECT_EQ(grid.await(call), "ok null");
  }
  const std::int64_t commits = (grid.now() - began) / grid.commit_time;
  EXPECT_LT(commits, 5 * 3);
  EXPECT_GT(grid.runs["ring"], 3 * commits);
}

TEST(Distance, ATimerBehindASlowHandlerDoesNotCountItsDelayFromTheOldTime) {
  DistantGrid grid;
  grid.make_costly("done");
  grid.on("ring", [](const Event&, Outcome& outcome) { outcome.timers = {{"take", "[]", 2s}}; });
  grid.set_timers(1, {{"done", "[]", 6s}});
  grid.until([&] { return grid.runner->is_late(); });
  grid.run(3000);
  ASSERT_EQ(grid.runs["ring"], 0);
  const base::Time began = grid.now();
  grid.work_until([&] { return grid.runs["take"] > 0; });
  EXPECT_GE(grid.now() - began, 2s);
}

TEST(Distance, NoTimerOfABurstSeesAMuchOlderTimeThanTheFirst) {
  DistantGrid grid;
  grid.make_costly("ring");
  std::vector<base::Duration> lags;
  grid.code->behaviors["ring"] = [&](const Event&, entities::Environment& clock, Outcome&) {
    lags.push_back(grid.now().time_since_epoch() - clock.now());
  };
  grid.set_timers(60);
  grid.work_until([&] { return lags.size() == 60; });
  EXPECT_LE((std::ranges::max(lags) - lags.front()) / 1ms, cluster::kStepsCostMax / 1ms);
}

TEST(Distance, AFailoverInABurstFiresEachTimerOnce) {
  DistantGrid grid;
  grid.make_costly("ring");
  grid.code->behaviors.erase("ring");  // Each run now appends to the state.
  grid.set_timers(40);
  grid.work_until([&] { return grid.runner->started.size() > 20; });
  grid.kill("a");
  grid.work_until([&, end = grid.now() + 5s] { return grid.now() > end; });
  const std::string state = grid.call('b', "Box/clock/state");
  EXPECT_EQ(std::ranges::count(state, ';'), 40);
  for (int i = 0; i < 40; ++i) contains(state, "ring[" + std::to_string(i) + "]");
}

TEST(Distance, ALeaderThatCannotCommitRunsOnlySoFarAhead) {
  for (const std::size_t bytes : {1U, 100'000U}) {
    DistantGrid grid;
    grid.make_costly("act");
    grid.on("act", [&](const Event&, Outcome& outcome) { outcome.state.resize(bytes, '1'); });
    grid['b'].disk_hangs = grid['c'].disk_hangs = true;
    for (int i = 0; i < 100; ++i) grid.begin('a', "Box/" + std::to_string(i) + "/act");
    grid.work_until([&, end = grid.now() + 1s] { return grid.now() > end; });
    EXPECT_GT(grid.runs["act"], 2);
    EXPECT_LE(grid.runs["act"], bytes == 1 ? 64 : 4);
  }
}

}  // namespace
}  // namespace ovid::test::background
