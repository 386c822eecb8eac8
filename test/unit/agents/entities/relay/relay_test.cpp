#include "agents/entities/relay/relay.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "../test_relay.hpp"
#include <gtest/gtest.h>

#include "agents/entities/relay/lanes.hpp"
#include "agents/entities/relay/task_queue.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

TEST_F(EntityRelay, SendsTakeEffectOnceThroughLostRepliesAndFailovers) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[1]"}, {{"Box", "b"}, "take", "[2]"}};
  });
  shard.request("Box/a/act");
  loses_replies = true;
  run_for(1s);
  fail_over();
  loses_replies = false;
  run_for(1s);
  EXPECT_EQ(shard.state("b"), "take[1];take[2];");
  EXPECT_EQ(relay->status(shard.stored, {}).backlog_bytes, 0U);
  EXPECT_EQ(relay->deadline(), base::kNever);
}

TEST_F(EntityRelay, ASilentPartitionDelaysNoOther) {
  ASSERT_NE(partition_of("b"), partition_of("c"));
  silent = {partition_of("b")};
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}, {{"Box", "c"}, "take", "[]"}};
  });
  shard.request("Box/a/act");
  run_for(1s);
  EXPECT_EQ(shard.state("c"), "take[];");
  EXPECT_EQ(relay->status(shard.stored, {}).messages, 1U);
}

TEST_F(EntityRelay, DroppedSendsLeaveTheBacklogAtOnceAndTheirLaneGoesOn) {
  shard.application->on_act([](Outcome& outcome) {
    for (const char* method : {"spam", "take", "spam", "spam", "take", "spam"})
      outcome.sends.push_back({{"Box", "b"}, method, "[]"});
  });
  std::string expected;
  for (const bool has_new_leader : {false, true}) {
    silent = {partition_of("b")};
    fail_over();
    shard.request("Box/a/act");
    const std::uint64_t before = relay->status(shard.stored, {}).backlog_bytes;
    if (!has_new_leader) work(shard.served);
    shard.request(Visit{
        .subject = Visit::Subject::Messages, .action = Visit::Action::Drop, .method = "spam"});
    EXPECT_EQ(shard.visit(Visit::Subject::Messages).size(), 2U);
    EXPECT_EQ(relay->status(shard.stored, {}).messages, 2U);
    EXPECT_LT(relay->status(shard.stored, {}).backlog_bytes, before / 2);
    silent.clear();
    if (!has_new_leader) repeat_reply("ok 0");
    run_for(1s);
    EXPECT_EQ(shard.state("b"), expected += "take[];take[];");
    EXPECT_EQ(usage_of(shard.stored, Space::Dropped).entries, 0U);
  }
}

TEST_F(EntityRelay, ANewLeaderDeliversTombstonesWithoutAnySendBehindThem) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}};
  });
  shard.request("Box/a/act");
  shard.visit(Visit::Subject::Messages, Visit::Action::Drop);
  run_for(1s);
  EXPECT_EQ(usage_of(shard.stored, Space::Dropped).entries, 0U);
  shard.request("Box/a/act");
  run_for(1s);
  EXPECT_EQ(shard.state("b"), "take[];");
}

TEST_F(EntityRelay, ALargeBacklogNamesItsMethodsAndTheEntityThatStandsOut) {
  shard.served = {};  // The relay delivers nothing, but the backlog counts.
  TestShard source;
  source.application->on_act([](Outcome& outcome) { outcome.tasks = {{"work", "[]"}}; });
  for (int key = 0; key < 50; ++key) source.request("Box/" + std::to_string(key) + "/act");
  source.application->on_act([](Outcome& outcome) {
    outcome.sends.assign(1100, {{"Box", "b"}, "take", "[]"});
  });
  source.request("Box/a%20b/act");
  shard.stored = source.stored;
  EXPECT_TRUE(relay->status(shard.stored, {}).backlog_shares.empty());
  const config::Attributes small = attribute("backlog_capacity", 1000);
  const auto first = relay->status(shard.stored, small).backlog_shares;
  EXPECT_LT(first.at(0).count, 1100U) << "one call reads only a slice";
  run_for(100ms);
  const cluster::KeyedStatus status = relay->status(shard.stored, small);
  const auto& shares = status.backlog_shares;
  ASSERT_EQ(shares.size(), 2U);
  EXPECT_EQ(shares[0],
            (cluster::BacklogShare{false, "Box.take", "Box/a%20b", 1100, shares[0].bytes}));
  EXPECT_EQ(shares[1], (cluster::BacklogShare{true, "work", "", 50, shares[1].bytes}));
  EXPECT_EQ(status.capacities.at("backlog_capacity"),
            (cluster::CapacityUse{shares[0].bytes + shares[1].bytes, 1000}));
  EXPECT_TRUE(relay->status(shard.stored, {}).backlog_shares.empty());
  EXPECT_EQ(relay->deadline(), base::kNever);
}

TEST_F(EntityRelay, ALongLaneDelaysNoOtherToTheSameReceiver) {
  ASSERT_NE(partition_of("a"), partition_of("c"));
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends.assign(1000, {{"Box", "b"}, "take", "[]"});
  });
  shard.request("Box/a/act");
  run_for(50ms);
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[1]"}};
  });
  shard.request("Box/c/act");
  run_for(50ms);
  EXPECT_NE(shard.state("b").find("take[1]"), std::string::npos);
  run_for(1s);
  EXPECT_EQ(std::ranges::count(shard.state("b"), ';'), 1001);
}

TEST_F(EntityRelay, AtTheEndOfItsMarginAShardDeliversTheSendsThatFillIt) {
  act("b", {});
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends.assign(20, {{"Box", "b"}, "take", "[]"});
  });
  shard.request("Box/a/act");
  shard.use_up_margin();
  run_for(1s);
  EXPECT_EQ(shard.usage().backlog, 0U);
}

TEST_F(EntityRelay, ASignalFarBehindInABlockedLaneHoldsBackItsTimeout) {
  shard.application->type().is_workflow = true;
  shard.application->behaviors["grow"] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.state += std::string(500, ' ');
  };
  shard.application->on_act([](Outcome& outcome) {
    outcome.state = R"({"#workflow":{"journal":[{"kind":"receive","name":"take"}]}})";
    outcome.awaited = "take";
    outcome.timers = {{"#timeout", "[]", 5s}};
    outcome.sends.assign(300, {{"Box", "a"}, "grow", "[]"});
    outcome.sends.push_back({{"Box", "a"}, "take", "[]"});
  });
  shard.request("Box/a/act");
  shard.use_up_margin();
  run_for(100s);
  shard.apply({});
  run_for(20s);
  EXPECT_TRUE(shard.state("a").ends_with("take[];#timeout[];"));
}

TEST_F(EntityRelay, ABlockedLaneDelaysNoOtherToTheSameReceiver) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}};
  });
  shard.start(2);
  for (const char* key : {"a", "d"}) shard.request(std::string("Box/") + key + "/act");
  shard.start(1);  // It accepts nothing from version 2.
  run_for(1s);
  shard.request("Box/c/act");
  run_for(5s);
  EXPECT_EQ(shard.state("b"), "take[];");
}

TEST_F(EntityRelay, AFailedTaskRunsAgainOnlyOnceTheReportOfItsFailureHasEnded) {
  start_task("a");
  run_for(50ms);
  silent = {partition_of("a")};
  runner->attempts.at(0).second({TaskResult::End::Failed, "boom"});
  run_for(1s);
  EXPECT_EQ(runner->attempts.size(), 1U);
  repeat_reply("ok ");
  run_for(50ms);
  EXPECT_EQ(runner->attempts.size(), 2U);
}

TEST_F(EntityRelay, ATaskThatTimesOutRunsAgainAndItsFirstResultCounts) {
  start_task("a");
  run_for(11s);
  ASSERT_EQ(runner->attempts.size(), 2U);
  EXPECT_EQ(runner->attempts[0].first.id, runner->attempts[1].first.id);
  EXPECT_EQ(shard.state("a"), "act;");
  EXPECT_EQ(shard.visit(Visit::Subject::Tasks).at(0).failures, 1U);
  runner->attempts[0].second({.text = "1"});
  runner->attempts[1].second({.text = "2"});
  run_for(1s);
  EXPECT_EQ(shard.state("a"), "act;done[1];");
  EXPECT_EQ(relay->deadline(), base::kNever);
}

TEST_F(EntityRelay, ANewTaskGoesBeforeThoseThatHaveTimedOut) {
  for (const char* key : {"a", "b"}) start_task(key);
  run_for(1s);
  start_task("c");
  run_for(1s);
  EXPECT_EQ(runner->attempts.size(), 2U);
  run_for(9s);
  ASSERT_EQ(runner->attempts.size(), 4U);
  EXPECT_EQ(runner->attempts[2].first.entity.key, "c");
}

TEST_F(EntityRelay, NewTasksDoNotStarveOneThatHasFailed) {
  start_task("a");
  run_for(50ms);
  runner->attempts[0].second({TaskResult::End::Failed, "boom"});
  for (const char* key : {"b", "c", "d"}) start_task(key);
  std::size_t next = 1;
  for (; next < 40 && (next == 1 || runner->attempts.back().first.entity.key != "a"); ++next) {
    run_for(4s);
    start_task("b");
    runner->attempts.at(next).second({.text = "1"});
  }
  EXPECT_LT(next, 40U);
}

TEST_F(EntityRelay, ANewLeaderRunsOpenTasksAgainAndIgnoresResultsForTheFormerOne) {
  start_task("a");
  run_for(1s);
  fail_over();
  runner->attempts[0].second({.text = "1"});
  run_for(1s);
  ASSERT_EQ(runner->attempts.size(), 2U);
  runner->attempts[1].second({TaskResult::End::Failed, "boom"});
  run_for(1s);
  ASSERT_EQ(runner->attempts.size(), 3U);
  runner->attempts[2].second({.text = "3"});
  run_for(1s);
  EXPECT_EQ(shard.state("a"), "act;done[3];");
}

TEST_F(EntityRelay, APartitionThatLeavesAndReturnsWithOpenWorkViolatesNoAssertion) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}};
    outcome.tasks = {{"work", "[]", Continuation{"done", "[]"}}};
  });
  shard.request("Box/a/act");
  work(shard.served);
  work({});
  run_for(1s);
  ASSERT_EQ(runner->attempts.size(), 2U);
  runner->attempts[0].second({.text = "1"});
  runner->attempts[1].second({TaskResult::End::Failed, "boom"});
  run_for(1s);
  EXPECT_EQ(shard.state("a"), "act;done[1];");
  EXPECT_EQ(shard.state("b"), "take[];");
  EXPECT_EQ(relay->deadline(), base::kNever);
}

TEST_F(EntityRelay, AMessageThatIsAddedOutOfOrderViolatesAnAssertion) {
  const base::CheckTrap trap;
  PartitionCalls calls(*this, "app");
  Lanes lanes(parts, calls);
  lanes.add({1, 5}, 2);
  lanes.add({1, 9}, 3);
  lanes.add({2, 1}, 3);
  EXPECT_THROW(lanes.add({1, 9}, 3), base::CheckFailed);
  EXPECT_THROW(lanes.add({1, 7}, 2), base::CheckFailed);
  lanes.forget(1);
  EXPECT_NO_THROW(lanes.add({1, 5}, 2));
}

TEST_F(EntityRelay, ATaskThatIsAddedTwiceViolatesAnAssertion) {
  const base::CheckTrap trap;
  PartitionCalls calls(*this, "app");
  Attempts attempts(parts, runner);
  TaskQueue tasks(parts, calls, shard.application->schema(), attempts);
  tasks.add({1, 5}, {});
  EXPECT_THROW(tasks.add({1, 5}, {}), base::CheckFailed);
}

TEST_F(EntityRelay, ASecondResultOfOneRequestViolatesAnAssertion) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}};
  });
  shard.request("Box/a/act");
  run_for(1s);
  const base::CheckTrap trap;
  EXPECT_THROW(repeat_reply("ok "), base::CheckFailed);
}

TEST_F(EntityRelay, StartsATaskWhoseProvisionalDeadlineHasPassed) {
  shard.application->task().give_up_after = std::chrono::milliseconds(200);
  shard.staleness = std::chrono::seconds(1);
  start_task("a");
  work(shard.served);
  EXPECT_EQ(runner->attempts.size(), 1U);
}

TEST_F(EntityRelay, ReportsTheLagOfTimersUnlessTheyAreHeldBackOrParked) {
  using std::chrono::seconds;
  const auto lag = [&] {
    work(shard.served);
    return relay->status(shard.stored, {}).timer_lag_seconds;
  };
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"ring", "[]", seconds(10)}};
  });
  shard.application->behaviors["ring"] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.state.append(1000, 'x');
  };
  shard.request("Box/a/act");
  EXPECT_EQ(lag(), 0U);
  shard.elapsed += seconds(78);
  EXPECT_EQ(lag(), 68U);
  shard.use_up_margin();
  shard.advance(seconds(60));
  ASSERT_EQ(usage_of(shard.stored, Space::Timer).entries, 1U);
  EXPECT_EQ(lag(), 0U);
  shard.application->throws_in("ring");
  shard.apply({});
  shard.advance(seconds(60));
  ASSERT_EQ(usage_of(shard.stored, Space::Parked).entries, 1U);
  EXPECT_EQ(lag(), 0U);
}

}  // namespace
}  // namespace ovid::entities
