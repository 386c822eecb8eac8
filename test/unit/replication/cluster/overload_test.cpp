// A box rejects what its application's shard cannot do in time, and nothing else.

#include <algorithm>
#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "application_grid.hpp"
#include <gtest/gtest.h>

#include "replication/cluster/box/load_shedder.hpp"

namespace ovid::test::background {
namespace {

/// One shard that takes the calls of one box in order.
struct QueueModel {
  struct Counts {
    int completed = 0;
    int rejected = 0;
    base::Duration slowest{};
  };

  void arrive() {
    if (open.empty()) {
      shedder.resume(now);
    } else if (!shedder.admits(open.size(), open.front(), now)) {
      ++counts.rejected;
      return;
    }
    open.push_back(now);
  }
  Counts run(double load, base::Duration length) {
    counts = {};
    for (const base::Time end = now + length; now < end; now += 1ms) {
      for (offered += load * (std::chrono::duration<double>(1ms) / cost); offered >= 1; --offered)
        arrive();
      // The shard cannot drop a call that it has begun.
      for (; !open.empty() && now >= open.front() + patience; open.pop_front()) {
        shedder.close(false, now);
        is_wasted |= is_busy;
      }
      if (is_busy && now >= done_at) finish();
      if (is_busy || open.empty()) continue;
      is_busy = true;
      done_at = now + cost + std::exchange(stall, {});
    }
    return counts;
  }
  void finish() {
    is_busy = false;
    if (std::exchange(is_wasted, false)) return;
    counts.slowest = std::max(counts.slowest, now - open.front());
    ++counts.completed;
    open.pop_front();
    shedder.close(true, now);
  }

  base::Duration cost;
  base::Duration patience = 15s;
  base::Duration stall{};
  cluster::LoadShedder shedder{cluster::Tuning{}.overload_wait, cluster::Tuning{}.overload_calls};
  std::deque<base::Time> open{};
  base::Time now{};
  base::Time done_at{};
  double offered = 0;
  bool is_busy = false;
  bool is_wasted = false;
  Counts counts{};
};

TEST(LoadShedder, KeepsTheRateAndAShortWaitUnderAnyOverload) {
  for (const auto cost : {2ms, 100ms, 700ms})
    for (const double load : {1.3, 2.0, 10.0}) {
      QueueModel shard{cost};
      shard.run(load, 60s);
      const QueueModel::Counts counts = shard.run(load, 20s);
      EXPECT_GT(counts.completed, 18s / cost) << cost.count() << " " << load;
      if (cost > 100ms && load < 2) continue;  // Its rejections are too rare to keep it shedding.
      EXPECT_LT(counts.slowest, 2s) << cost.count() << " " << load;
    }
}

TEST(LoadShedder, ShedsForCallersThatGiveUpBeforeTheWaitIsLong) {
  QueueModel shard{100ms, 2s};
  shard.run(2, 15s);
  EXPECT_GT(shard.run(2, 20s).completed, 180);
}

TEST(LoadShedder, RejectsNothingOnceAStallIsOver) {
  for (const auto stall : {1s, 6s, 14s, 60s}) {
    QueueModel shard{10ms};
    shard.run(0.8, 3s);
    shard.stall = stall;
    shard.run(0.8, stall + 20s);
    const QueueModel::Counts counts = shard.run(0.8, 5s);
    EXPECT_EQ(counts.rejected, 0) << stall.count();
    EXPECT_LT(counts.slowest, 100ms) << stall.count();
  }
}

TEST(LoadShedder, AdmitsABurstAndTheCallsBehindOneSlowHandler) {
  QueueModel shard{1s};
  shard.run(0.5, 10s);
  shard.cost = 2ms;
  for (int call = 0; call < 2000; ++call) shard.arrive();
  EXPECT_EQ(shard.counts.rejected, 0);
  EXPECT_GE(shard.run(0, 5s).completed, 2000);
  shard.stall = 9s;
  EXPECT_EQ(shard.run(0.05, 15s).rejected, 0);
}

TEST(LoadShedder, AdmitsQuickCallsBehindASlowHandlerThatHasRunBefore) {
  for (const auto stall : {1500ms, 3000ms, 4000ms})
    for (const double load : {0.05, 0.5, 0.95}) {
      QueueModel shard{stall};
      shard.run(0.5, 7 * stall + 1s);
      shard.cost = 2ms;
      for (int round = 0; round < 3; ++round) {
        shard.stall = stall;
        EXPECT_EQ(shard.run(load, 10s).rejected, 0) << stall.count() << " " << load;
        shard.run(0, 5s);
      }
    }
}

TEST(LoadShedder, AdmitsQuickCallsBehindTwoSlowHandlers) {
  QueueModel shard{2ms};
  shard.stall = 2s;
  EXPECT_EQ(shard.run(0.2, 1s).rejected, 0);
  shard.stall = 2s;
  EXPECT_EQ(shard.run(0.2, 10s).rejected, 0);
}

TEST(LoadShedder, BeginsToShedBeforeCallsTimeOut) {
  for (const auto cost : {2ms, 100ms, 700ms})
    for (const double load : {1.3, 2.0, cost > 100ms ? 4.0 : 10.0})
      EXPECT_LT(QueueModel{cost}.run(load, 60s).slowest, 10s) << cost.count() << " " << load;
}

TEST(LoadShedder, ShedsDuringALongStall) {
  QueueModel shard{10ms};
  shard.run(0.8, 3s);
  shard.stall = 14s;
  EXPECT_GT(shard.run(0.8, 8s).rejected, 0);
}

TEST(LoadShedder, ScalesItsTimesWithTheTuning) {
  QueueModel shard{.cost = 10ms, .shedder = {100ms, 3}};
  EXPECT_LT(shard.run(2, 1s).slowest, 200ms);
  EXPECT_LT(shard.run(2, 1s).slowest, 40ms);
}

TEST(Overload, ARejectedCallIsNotExecutedAndTheShardStaysBusy) {
  ApplicationGrid grid;
  grid.on("act",
          [&](const Event&, Outcome&) { grid.clock_errors[grid.stepping].monotonic += 20ms; });
  std::vector<TestGrid::Pending> calls;
  for (int round = 0; round < 1000; ++round, grid.run(10))
    for (const char box : {'a', 'b', 'c'})
      calls.push_back(grid.begin(box, "Box/" + std::to_string(round) + "/act", "x", 15s));
  std::map<std::string, int> replies;
  for (const TestGrid::Pending& each : calls) ++replies[grid.await(each)];
  EXPECT_EQ(replies["ok null"], grid.runs["act"]);
  EXPECT_GT(replies["not executed: x is overloaded; it has too many open calls"], 1000);
  EXPECT_EQ(replies.size(), 2U);
  grid.run(3000);
  EXPECT_LT(grid.slowest_call(), 500);
}

}  // namespace
}  // namespace ovid::test::background
