#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "../test_relay.hpp"
#include <gtest/gtest.h>

#include "agents/entities/trace.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

class EntityTasks : public EntityRelay {
 protected:
  using End = TaskResult::End;

  /// Ends the latest attempt, and lets its back-off pass.
  void end_latest(const TaskResult& result) {
    runner->attempts.back().second(result);
    run_for(1s);
  }
  void begin(const std::string& key, const std::string& arguments = "[]") {
    start_task(key, arguments);
    run_for(100ms);
  }
  void cancel(const std::string& key, const std::string& arguments = "[]") {
    act(key, {.cancellations = {{"work", arguments}}});
    run_for(100ms);
  }
  void deploy_other_code() {
    shard.start(2);
    parts.code = cluster::code_id(2, 1);
    fail_over();
    run_for(1s);
  }
  std::size_t starts() const { return runner->attempts.size(); }
  bool is_signalled(std::size_t attempt) const {
    return runner->cancelled.contains(runner->attempts.at(attempt).first.id);
  }
  std::vector<Item> tasks(Visit::Action action = Visit::Action::List) {
    return shard.visit(Visit::Subject::Tasks, action);
  }
  Schema::Task& declared() { return shard.application->task(); }
};

TEST_F(EntityTasks, AnUnstorableResultParksUntilAnOperatorRetries) {
  declared().give_up_after = 5s;
  begin("a");
  end_latest({.text = '"' + std::string(kJsonBytesMax, 'x') + '"'});
  deploy_other_code();
  run_for(10s);
  EXPECT_EQ(starts(), 1U);
  EXPECT_EQ(shard.state("a"), "act;");
  EXPECT_TRUE(tasks().at(0).is_parked);
  EXPECT_NE(tasks().at(0).error.find("the limit is"), std::string::npos);
  const cluster::KeyedStatus status = relay->status(shard.stored, {});
  EXPECT_EQ(status.parked, 1U);
  EXPECT_EQ(status.oldest_task, base::Duration());

  EXPECT_EQ(tasks(Visit::Action::Retry).size(), 1U);
  run_for(1s);
  EXPECT_TRUE(tasks(Visit::Action::Retry).empty());
  EXPECT_EQ(runner->attempts.at(1).first.number, 2U);
  end_latest({.text = "1"});
  EXPECT_EQ(shard.state("a"), "act;done[1];");
  EXPECT_EQ(relay->status(shard.stored, {}).parked, 0U);
}

TEST_F(EntityTasks, AnUnstorableResultThatNobodyTakesIsIgnored) {
  act("a", {.tasks = {{"work", "[]", {}, Continuation{"failed", "[]"}}}});
  begin("b");
  act("b", {.deletes = true});
  for (const auto& [attempt, on_result] : runner->attempts) on_result({End::Unstorable, "odd"});
  run_for(1s);
  EXPECT_EQ(starts(), 2U);
  EXPECT_TRUE(tasks().empty());
  EXPECT_EQ(shard.state("a"), "act;");
}

TEST_F(EntityTasks, AHugeRefusalIsShortened) {
  begin("a");
  end_latest(refusal(std::string(kJsonBytesMax, 'x')));
  EXPECT_TRUE(shard.state("a").starts_with("act;failed[\"xxx"));
  EXPECT_EQ(starts(), 1U);
}

TEST_F(EntityTasks, ThreeCrashesParkATaskUntilTheCodeChanges) {
  begin("a");
  for (int crash = 0; crash < 3; ++crash) end_latest({End::Crashed, "SIGSEGV"});
  EXPECT_TRUE(runner->attempts.back().first.has_crashed);
  fail_over();
  run_for(5s);
  EXPECT_EQ(starts(), 3U);
  EXPECT_TRUE(tasks().at(0).is_parked);
  deploy_other_code();
  end_latest({End::Crashed, "SIGSEGV"});
  EXPECT_EQ(starts(), 5U);
}

TEST_F(EntityTasks, ACrashAfterTheTimeoutCountsOnce) {
  begin("a");
  for (int crash = 0; crash < 3; ++crash) {
    EXPECT_FALSE(tasks().at(0).is_parked);
    runner->is_up = false;
    run_for(11s);
    loses_replies = true;
    end_latest({End::Crashed, "out of memory"});
    loses_replies = false;
    runner->is_up = true;
    run_for(2s);
  }
  EXPECT_TRUE(tasks().at(0).is_parked);
  EXPECT_EQ(tasks().at(0).failures, 3U);
}

TEST_F(EntityTasks, OnlyATasksOwnFailuresCountTowardsItsAttemptsAndEachOnce) {
  declared().attempts = 2;
  begin("a");
  for (int death = 0; death < 3; ++death) end_latest({End::Interrupted, "a neighbour"});
  EXPECT_EQ(runner->attempts.back().first.number, 4U);
  fail_over();
  run_for(1s);
  loses_replies = true;
  end_latest({End::Failed, "first"});
  loses_replies = false;
  run_for(2s);
  EXPECT_EQ(shard.state("a"), "act;");
  end_latest({End::Failed, "second"});
  EXPECT_EQ(shard.state("a"), R"(act;failed["gave up after 2 failed attempts: second"];)");
  EXPECT_EQ(starts(), 6U);
}

TEST_F(EntityTasks, TheDeadlineEndsRunningWaitingAndQueuedTasksThroughAFailover) {
  declared().give_up_after = 8s;
  declared().concurrency = 1;
  begin("a");
  end_latest({End::Failed, "busy", 1h});
  for (const char* key : {"b", "c"}) start_task(key);
  run_for(2s);
  fail_over();
  run_for(4800ms);
  EXPECT_EQ(tasks().size(), 3U);
  run_for(1500ms);
  EXPECT_EQ(shard.state("a"), R"(act;failed["gave up after 1 failed attempt: busy"];)");
  for (const char* key : {"b", "c"})
    EXPECT_EQ(shard.state(key), R"(act;failed["gave up at its deadline"];)");
  EXPECT_TRUE(is_signalled(starts() - 1));
}

TEST_F(EntityTasks, TheShardIgnoresAnEarlyExpiryAndTheReportOfAnotherTask) {
  declared().give_up_after = 8s;
  start_task("a");
  const std::uint64_t sequence = tasks().at(0).sequence;
  shard.request(Finish{partition_of("a"), sequence, {End::Expired}});
  shard.request(Finish{partition_of("a"), sequence, {.text = "1"}, "before a restore"});
  EXPECT_EQ(shard.state("a"), "act;");
  EXPECT_EQ(tasks().at(0).failures, 0U);
}

TEST_F(EntityTasks, ATaskOfThePreviousReleaseCountsItsDeadlineFromItsDate) {
  start_task("a");
  shard.stored.put(task_key({"Box", "a"}, tasks().at(0).sequence), "{ 0 0 0: }");
  shard.advance(5s);
  declared().give_up_after = 8s;
  run_for(2500ms);
  EXPECT_EQ(starts(), 1U);
  EXPECT_EQ(tasks().size(), 1U);
  run_for(1s);
  EXPECT_TRUE(tasks().empty());
}

TEST_F(EntityTasks, ARequestedDelayHoldsForANewLeaderThatBeginsWithAnOldTimestamp) {
  begin("a");
  end_latest({End::Failed, "429", 60s});
  run_for(40s);
  timestamp_age = 40s;
  fail_over();
  work(shard.served);
  timestamp_age = {};
  run_for(18s);
  EXPECT_EQ(starts(), 1U);
  run_for(2s);
  EXPECT_EQ(starts(), 2U);
}

TEST_F(EntityTasks, ARequestedDelayCountsFromItsReportAlthoughTheShardsTimeHasStoodStill) {
  base::Duration lost{};
  parts.now = [&] { return base::Time(shard.elapsed + lost); };
  fail_over();
  begin("a");
  work(shard.served);
  lost = 150ms;
  runner->attempts[0].second({End::Failed, "429", 100ms});
  work(shard.served);
  serve_requests();
  work(shard.served);
  EXPECT_EQ(starts(), 1U);
  run_for(200ms);
  EXPECT_EQ(starts(), 2U);
}

TEST_F(EntityTasks, CancellingRemovesOnlyMatchingTasksAndSignalsTheirAttempts) {
  declared().concurrency = 3;
  begin("a", "[1]");
  begin("a", "[2]");
  begin("b", "[1]");
  begin("a", "[1]");
  cancel("a", "[1]");
  EXPECT_TRUE(is_signalled(0));
  EXPECT_FALSE(is_signalled(1) || is_signalled(2));
  for (const auto& [attempt, on_result] : runner->attempts) on_result({.text = attempt.arguments});
  run_for(1s);
  EXPECT_EQ(starts(), 3U);
  EXPECT_EQ(shard.state("a"), "act;act;act;act;done[[2]];");
  EXPECT_EQ(shard.state("b"), "act;done[[1]];");
  EXPECT_EQ(relay->deadline(), base::kNever);
}

TEST_F(EntityTasks, ACancellationSparesTheTasksOfItsOwnStepAndReachesALateAttempt) {
  begin("a");
  runner->is_up = false;
  run_for(11s);
  act("a", {.tasks = {{"work", "[]"}}, .cancellations = {{"work", "[]"}}});
  runner->is_up = true;
  run_for(1s);
  ASSERT_EQ(starts(), 2U);
  EXPECT_TRUE(is_signalled(0));
  EXPECT_FALSE(is_signalled(1));
}

TEST_F(EntityTasks, CancellingIgnoresTheOrderOfMembersButNotOfItems) {
  begin("a", R"([{"b":[{"y":1,"x":"}"}],"a":2}])");
  begin("a", R"([{"a":[1,2]}])");
  EXPECT_EQ(runner->attempts[0].first.arguments, R"([{"b":[{"y":1,"x":"}"}],"a":2}])");
  cancel("a", R"([{"a":2,"b":[{"x":"}","y":1}]}])");
  cancel("a", R"([{"a":[2,1]}])");
  EXPECT_TRUE(is_signalled(0));
  EXPECT_FALSE(is_signalled(1));
}

TEST_F(EntityTasks, CancellationsAndSchedulesIgnoreWhichFieldsOfAModelAreUnset) {
  begin("a", R"([{"name":"x","phone":null,"#ovid.unset":"phone"}])");
  begin("a", R"([{"name":"y","phone":null,"#ovid.unset":"phone"}])");
  cancel("a", R"([{"name":"x","phone":null}])");
  EXPECT_EQ(invocation_text("save", runner->attempts[0].first.arguments),
            R"(save({"name":"x","phone":null}))");
  EXPECT_TRUE(is_signalled(0));
  EXPECT_FALSE(is_signalled(1));
}

TEST_F(EntityTasks, CancellingRemovesAParkedResult) {
  shard.application->throws_in("done");
  for (const char* arguments : {"[1]", "[2]"}) {
    begin("a", arguments);
    end_latest({.text = arguments});
  }
  cancel("a", "[1]");
  const std::vector<Item> parked = shard.visit(Visit::Subject::Parked);
  ASSERT_EQ(parked.size(), 1U);
  EXPECT_EQ(parked[0].json, "[[2]]");
}

TEST_F(EntityTasks, EntitiesTakeTurns) {
  declared().concurrency = 1;
  for (int count = 0; count < 20; ++count) start_task("a");
  run_for(100ms);
  for (const char* key : {"b", "b", "c"}) start_task(key);
  run_for(100ms);
  std::string order;
  for (int count = 0; count < 7; ++count) {
    order += runner->attempts.back().first.entity.key;
    end_latest({.text = "1"});
  }
  EXPECT_TRUE(order == "aabcaba" || order == "aacbaba") << order;
}

TEST_F(EntityTasks, ATaskThatItsRunnerTurnsAwayDelaysNoOtherAndLosesNoAttempt) {
  runner->refused_key = "a";
  for (const char* key : {"a", "b"}) begin(key);
  run_for(5s);
  EXPECT_EQ(starts(), 1U);
  runner->refused_key.clear();
  run_for(1s);
  EXPECT_EQ(runner->attempts.at(1).first.number, 1U);
}

TEST_F(EntityTasks, AnOperatorsRefusalRunsNoHandlerInItsStep) {
  begin("a");
  EXPECT_EQ(tasks().at(0).otherwise, "failed");
  shard.request(Visit{
      .subject = Visit::Subject::Tasks, .action = Visit::Action::Refuse, .reason = "\"closed\""});
  EXPECT_EQ(shard.state("a"), "act;");
  run_for(100ms);
  EXPECT_EQ(shard.state("a"), R"(act;failed["\"closed\""];)");
  EXPECT_TRUE(is_signalled(0));
}

TEST_F(EntityTasks, ASuccessorHoldsTheRunningTasksWithinTheirConcurrency) {
  drain_time = 20s;
  for (const char* key : {"a", "b", "c"}) begin(key);
  hand_over();
  run_for(5s);
  EXPECT_EQ(starts(), 2U);
  runner->attempts[0].second({.text = "1"});
  run_for(1s);
  EXPECT_EQ(shard.state("a"), "act;done[1];");
  EXPECT_EQ(runner->attempts.at(2).first.entity.key, "c");
  runner->attempts[1].second({End::Failed, "boom"});
  run_for(1s);
  EXPECT_EQ(runner->attempts.at(3).first.number, 2U);
  EXPECT_FALSE(drain->is_busy());
}

TEST_F(EntityTasks, AHoldEndsWhenTheTimeIsUpOrTheFormerLeaderIsLost) {
  drain_time = 3s;
  begin("a");
  hand_over();
  run_for(2900ms);
  EXPECT_EQ(starts(), 1U);
  run_for(500ms);
  EXPECT_EQ(runner->attempts.at(1).first.number, 2U);
  EXPECT_FALSE(is_signalled(0));
  hand_over();
  run_for(1s);
  drain.reset();
  run_for(100ms);
  EXPECT_EQ(starts(), 3U);
}

TEST_F(EntityTasks, AnAttemptThatWasHandedOverSeesACancellation) {
  drain_time = 20s;
  begin("a");
  hand_over();
  run_for(1s);
  cancel("a");
  EXPECT_TRUE(is_signalled(0));
  EXPECT_FALSE(drain->is_busy());
}

TEST_F(EntityTasks, AnAttemptSeesACancellationAfterItsPartitionHasReturned) {
  drain_time = 2s;
  begin("a");
  work({});
  run_for(1s);
  cancel("a");
  EXPECT_TRUE(is_signalled(0));
}

TEST_F(EntityTasks, APartitionThatLeavesAndReturnsKeepsItsAttempt) {
  drain_time = 2s;
  begin("a");
  work({});
  run_for(8s);
  end_latest({.text = "1"});
  EXPECT_EQ(starts(), 1U);
  EXPECT_EQ(shard.state("a"), "act;done[1];");
}

}  // namespace
}  // namespace ovid::entities
