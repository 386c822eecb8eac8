#include "agents/entities/host/provisional_deadlines.hpp"

#include <chrono>
#include <string>
#include <vector>

#include "../test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/images.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

/// Calls get a time that is an hour old. `act` starts a task and a retention of a minute each.
class StaleTime : public testing::Test {
 protected:
  StaleTime() {
    prepare(shard);
    shard.advance(2h);
    shard.staleness = 1h;
    shard.time_requests = 0;
  }

  static void prepare(TestShard& any) {
    any.application->task().give_up_after = 60s;
    any.application->on_act([](Outcome& outcome) {
      outcome.tasks = {{"work", "[]"}};
      outcome.timers = {{kForgetMethod, "[]", 60s}};
    });
  }
  static std::size_t count(const TestShard& any, Space space) {
    return usage_of(any.stored, space).entries;
  }
  static std::string expire(TestShard& any, std::uint64_t sequence = 1) {
    return any.request(Finish{partition_of("a"), sequence, {TaskResult::End::Expired}});
  }
  static void expect_a_full_minute(TestShard& any) {
    any.advance(60s - 1ms);
    expire(any);
    EXPECT_EQ(count(any, Space::TaskIndex), 1U);
    EXPECT_EQ(count(any, Space::Timer), 1U);
    any.advance(1100ms);
    expire(any);
    for (const Space space : {Space::TaskIndex, Space::Timer, Space::Provisional})
      EXPECT_EQ(count(any, space), 0U);
  }

  TestShard shard;
};

TEST_F(StaleTime, DeadlinesCountFromALaterTimestamp) {
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(shard.time_requests, 0);
  expect_a_full_minute(shard);
}

TEST_F(StaleTime, AFreshTimestampNeedsNoStamp) {
  shard.staleness.reset();
  shard.request("Box/a/act");
  EXPECT_EQ(shard.time_requests, 0);
  EXPECT_EQ(count(shard, Space::Provisional), 0U);
  expect_a_full_minute(shard);
}

TEST_F(StaleTime, ARestartedHostStampsThem) {
  shard.request("Box/a/act");
  shard.stamps_at.reset();
  shard.start();
  expect_a_full_minute(shard);
}

TEST_F(StaleTime, TheTargetOfAMoveStampsThem) {
  shard.request("Box/a/act");
  TestShard target;
  prepare(target);
  target.served = {};
  target.import(shard);
  target.advance(5s);
  target.served = shard.served;
  expect_a_full_minute(target);
}

TEST_F(StaleTime, ASalvageThatLosesAnEarlierMarkShortensNoDeadline) {
  shard.request("Box/a/act");
  shard.written_keys.clear();
  shard.application->on_act([](Outcome& outcome) { outcome.tasks = {{"work", "[]"}}; });
  shard.request("Box/a/act");
  EXPECT_TRUE(shard.written_keys.contains(prefix_of(Space::Provisional, EntityId{"Box", "a"})));
}

TEST_F(StaleTime, ASalvageThatLosesATasksProgressShortensNoDeadline) {
  shard.request("Box/a/act");
  shard.wake();
  shard.stored.put(task_key({"Box", "a"}, 1), std::nullopt);
  std::vector<cluster::Image> images{
      {.slots = shard.served, .values = shard.stored.pages(), .time = shard.peek_time()}};
  repair_images(images);
  shard.stored = table::Table(images.front().values);
  shard.start();
  expire(shard);
  expect_a_full_minute(shard);
}

TEST_F(StaleTime, ASalvageThatLosesAPartitionsClockRestartsTheDeadlinesOfItsTasks) {
  shard.application->on_act([](Outcome& outcome) { outcome.tasks = {{"work", "[]"}}; });
  shard.request("Box/a/act");
  const std::string task = task_key({"Box", "a"}, 1);
  shard.stored.put(task, cluster::encode(TaskProgress{.failures = 2, .since = 1s, .retry_at = 9h}));
  shard.stored.put(prefix_of(Space::Header, partition_of("a")), std::nullopt);
  std::vector<cluster::Image> images{
      {.slots = shard.served, .values = shard.stored.pages(), .time = shard.peek_time()}};
  repair_images(images);
  const auto progress =
      read_record<TaskProgress>(table::Table(images.front().values), task).value_or(TaskProgress{});
  EXPECT_EQ(progress.failures, 2U);
  EXPECT_EQ(progress.since, images.front().time.elapsed);
  EXPECT_FALSE(progress.retry_at);
}

TEST_F(StaleTime, ARelayCannotEndATaskBeforeItsStamp) {
  shard.request("Box/a/act");
  EXPECT_EQ(expire(shard), "postponed");
  shard.staleness.reset();
  expire(shard);
  EXPECT_EQ(count(shard, Space::Provisional), 0U);
  expect_a_full_minute(shard);
}

TEST_F(StaleTime, NoneEndsWhileTheStampsTakeSeveralSteps) {
  for (int i = 0; i < 1500; ++i) shard.request("Box/" + std::to_string(i) + "/act");
  shard.application->on_act([](Outcome& outcome) { outcome.tasks.assign(1000, {"work", "[]"}); });
  for (int i = 0; i < 2; ++i) shard.request("Box/a/act");
  shard.wake();
  ASSERT_GT(count(shard, Space::Provisional), 0U);
  shard.advance(59s);
  EXPECT_EQ(count(shard, Space::Provisional), 0U);
  for (std::uint64_t sequence = 1; sequence < 2100; ++sequence) expire(shard, sequence);
  EXPECT_EQ(count(shard, Space::TaskIndex), 3500U);
  EXPECT_EQ(count(shard, Space::Timer), 1500U);
}

TEST_F(StaleTime, BelowItsLevelAStepAsksForTheTime) {
  shard.log_level = agent::kProvisionalDeadlineLevel - 1;
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  shard.application->on_act([](Outcome& outcome) { outcome.tasks = {{"work", "[]"}}; });
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  shard.staleness.reset();
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(count(shard, Space::Provisional), 0U);
}

TEST_F(StaleTime, AFailedAttemptAndAShortRetentionAwaitARound) {
  shard.request("Box/a/act");
  EXPECT_EQ(shard.request(Finish{partition_of("a"), 1, {TaskResult::End::Failed}}), "postponed");
  shard.application->on_act([](Outcome& outcome) { outcome.timers = {{kForgetMethod, "[]", 1s}}; });
  EXPECT_EQ(shard.request("Box/b/act"), "postponed");
  EXPECT_TRUE(shard.host->awaits_round());
}

TEST_F(StaleTime, NoEventBeatsAnExpiredTimeout) {
  shard.application->type().is_workflow = true;
  shard.application->on_act([](Outcome& outcome) {
    outcome.tasks = {{"work", "[]", Continuation{kReplyMethod, "[]"}}};
    outcome.timers = {{kTimeoutMethod, "[]", 10s}};
  });
  shard.staleness.reset();
  shard.request("Box/a/act");
  shard.application->behaviors.clear();
  shard.elapsed += 11s;
  shard.staleness = 2s;
  const Message send{{Event::Cause::Send, {"Box", "a"}, "take", "[]"}, {"Box", "p"}, 1, 1, 1};
  const std::string sent = cluster::encode(Outgoing{send});
  EXPECT_EQ(shard.request(Deliver{partition_of("a"), {sent}}), "postponed");
  EXPECT_EQ(shard.request(Finish{partition_of("a"), 1, {.text = "1"}}), "postponed");
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  EXPECT_EQ(shard.request("Box/b/act"), "ok null");
  shard.staleness.reset();
  shard.request("Box/a/act");
  EXPECT_EQ(shard.state("a"), "act;#timeout[];act;");
}

}  // namespace
}  // namespace ovid::entities
