#include <chrono>
#include <stdexcept>
#include <string>

#include "../test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/outcome_checks.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

/// Offers one message to Box/`to`, from Box/`from`. Senders with one tag share their lanes.
std::string offer(TestShard& shard, const std::string& from, const std::string& to,
                  std::uint64_t number, const std::string& method, std::uint32_t version = 1) {
  const Event event{Event::Cause::Send, {"Box", to}, method, "[" + std::to_string(number) + "]"};
  const std::string message =
      cluster::encode(Outgoing{Message{event, {"Box", "{tag}" + from}, number, number, version}});
  return shard.request(Deliver{partition_of(to), {message}});
}

void set_timer(TestShard& shard, const std::string& arguments,
               std::optional<base::Duration> delay) {
  shard.application->on_act([=](Outcome& outcome) {
    outcome.timers = {{"ring", arguments, delay}};
  });
  ASSERT_EQ(shard.request("Box/a/act"), "ok null");
}

TEST(EntityHost, ACallThatFailsOrExceedsALimitChangesNothing) {
  const std::string large(kJsonBytesMax + 1, ' ');
  const std::vector<std::function<void(Outcome&)>> faults{
      [](Outcome&) { throw std::runtime_error("boom"); },
      [&](Outcome& outcome) { outcome.state = large; },
      [&](Outcome& outcome) { outcome.text = large; },
      [&](Outcome& outcome) { outcome.sends[0].arguments = "[" + large + "]"; },
      [](Outcome& outcome) { outcome.sends[0].to.key = ""; },
      [](Outcome& outcome) { outcome.sends[0].to.type = "Other"; },
      [](Outcome& outcome) { outcome.timers[0].delay = kDelayMax + 1s; },
      [](Outcome& outcome) { outcome.end = Outcome::End::NotYet; }};
  for (const auto& fault : faults) {
    TestShard shard;
    shard.application->on_act([&](Outcome& outcome) {
      outcome.sends = {{{"Box", "b"}, "take", "[]"}};
      outcome.timers = {{"ring", "[]", 1s}};
      fault(outcome);
    });
    EXPECT_TRUE(shard.request("Box/a/act").starts_with("failed "));
    EXPECT_EQ(shard.stored.bytes(), 0U);
  }
}

TEST(EntityHost, ATimerWithANegativeDelayIsDueAtOnce) {
  TestShard shard;
  set_timer(shard, "[]", -1h);
  shard.advance(10ms);
  EXPECT_EQ(shard.state("a"), "act;ring[];");
}

TEST(EntityHost, AWorkflowsCallGetsOneReplyHoweverOftenItsOutcomeIsChecked) {
  const ScriptedApplication code;
  for (const char* method : {"act", "state"})
    for (const Outcome::End end : {Outcome::End::Returned, Outcome::End::Refused}) {
      const Event call = Send{{"Box", "a"}, method, "[]", "[7]"}.event({"Box", "b"});
      const Outcome once = checked_outcome({end, "1"}, call, code.schema());
      EXPECT_EQ(once.sends.size(), 1U);
      EXPECT_EQ(checked_outcome(once, call, code.schema()), once);
    }
}

TEST(EntityHost, ACallThatExpectsAQueryChangesNothing) {
  TestShard shard;
  EXPECT_EQ(shard.request("Box/a/act?query"),
            "unavailable Box.act is not a query in the version that the application runs");
  EXPECT_EQ(shard.stored.bytes(), 0U);
}

TEST(EntityHost, AStepWritesTheSameBytesAmongManyEntities) {
  TestShard shard;
  const auto cost_of = [&](const std::string& key) {
    shard.written_bytes = 0;
    shard.request("Box/" + key + "/act");
    return shard.written_bytes;
  };
  const std::size_t alone = cost_of("a");
  for (int key = 0; key < 500; ++key) cost_of(std::to_string(key));
  EXPECT_EQ(cost_of("b"), alone);
}

TEST(EntityHost, ATimerIsReplacedOnlyByEqualArgumentsAndFiresOnce) {
  TestShard shard;
  set_timer(shard, "[1]", 10s);
  set_timer(shard, "[2]", 20s);
  set_timer(shard, "[3]", 5s);
  set_timer(shard, "[1]", 30s);
  set_timer(shard, "[3]", std::nullopt);
  shard.advance(20s - 1ns);
  EXPECT_EQ(shard.state("a"), "act;act;act;act;act;");
  shard.start();
  shard.advance(1h);
  EXPECT_EQ(shard.state("a"), "act;act;act;act;act;ring[2];ring[1];");
  EXPECT_EQ(shard.wakes_at, std::nullopt);
}

TEST(EntityHost, ATimerWaitsForItsDateAndSoDoLaterOnes) {
  TestShard shard;
  set_timer(shard, "[1]", 10s);
  shard.unix_lag = 30ms;
  set_timer(shard, "[2]", 10s + 5ms);
  shard.advance(10s + 29ms);
  EXPECT_EQ(shard.state("a"), "act;act;");
  shard.advance(3ms);
  EXPECT_EQ(shard.state("a"), "act;act;ring[1];ring[2];");
}

TEST(EntityHost, ATimerWaitsUntilNoRoundingCanPutItsHandlerBeforeItsDate) {
  TestShard shard;
  set_timer(shard, "[]", 10s);
  shard.elapsed += 10s + 500ns;
  shard.wake();
  EXPECT_EQ(shard.state("a"), "act;");
  shard.advance(2ms);
  EXPECT_EQ(shard.state("a"), "act;ring[];");
}

TEST(EntityHost, AfterTheClocksWereSetBackATimerIsLateByASecondAtMost) {
  TestShard shard;
  set_timer(shard, "[]", 10s);
  shard.unix_lag = 1h;
  shard.advance(11s + 1ms);
  EXPECT_EQ(shard.state("a"), "act;ring[];");
}

TEST(EntityHost, ATimerWithoutADelayIsNotHeldWhileUnixTimeStandsStill) {
  TestShard shard;
  set_timer(shard, "[]", 0s);
  shard.elapsed += 5ms;
  shard.unix_lag = 5ms;
  shard.wake();
  EXPECT_EQ(shard.state("a"), "act;ring[];");
}

TEST(EntityHost, AMovedTimerFiresOnlyInTheShardThatServesItAndKeepsItsDelay) {
  TestShard source;
  TestShard target;
  target.served = {};
  target.advance(1000h);
  set_timer(source, "[]", 10s);
  source.advance(4s);
  source.served = {};
  target.import(source);
  source.advance(1min);
  target.advance(3s);
  target.served = {agent::SlotRange{}};
  target.advance(3s - 1ns);
  EXPECT_EQ(target.state("a"), "act;");
  target.advance(10ms);
  EXPECT_EQ(target.state("a"), "act;ring[];");
  EXPECT_EQ(usage_of(source.stored, Space::Timer).entries, 1U);
}

TEST(EntityHost, ALaneAcceptsOnlyItsNextMessageAndNoneOfALaterVersion) {
  TestShard shard;
  EXPECT_EQ(offer(shard, "x", "a", 2, "take"), "ok 0");
  EXPECT_EQ(offer(shard, "x", "a", 1, "take"), "ok 1");
  EXPECT_EQ(offer(shard, "x", "a", 1, "take"), "ok 1");
  EXPECT_EQ(offer(shard, "x", "a", 2, "take", 2), "ok 0");
  shard.start(2);
  EXPECT_EQ(offer(shard, "x", "a", 2, "take", 2), "ok 1");
  EXPECT_EQ(shard.state("a"), "take[1];take[2];");
}

TEST(EntityHost, AParkedSendHoldsBackOnlyItsSenderUntilTheCodeChanges) {
  TestShard shard;
  shard.application->throws_in("bad");
  EXPECT_EQ(offer(shard, "x", "a", 1, "bad"), "ok 1");
  EXPECT_EQ(offer(shard, "x", "a", 2, "take"), "ok 1");
  EXPECT_EQ(offer(shard, "y", "a", 3, "take"), "ok 1");
  shard.application->behaviors.clear();
  shard.start();
  shard.advance(1min);
  EXPECT_EQ(shard.state("a"), "take[3];");
  const auto parked = shard.visit(Visit::Subject::Parked);
  ASSERT_EQ(parked.size(), 2U);
  EXPECT_EQ(parked[0].error, "boom");
  EXPECT_EQ(parked[1].error, "");

  shard.start(1, 2);
  shard.advance(1s);
  EXPECT_EQ(shard.state("a"), "take[3];bad[1];take[2];");
  EXPECT_TRUE(shard.visit(Visit::Subject::Parked).empty());
}

TEST(EntityHost, AnOperatorRetriesOrDropsAParkedSend) {
  TestShard shard;
  shard.application->throws_in("bad");
  shard.application->throws_in("worse");
  offer(shard, "x", "a", 1, "bad");
  offer(shard, "x", "a", 2, "worse");
  offer(shard, "x", "a", 3, "take");
  shard.application->behaviors.erase("bad");
  shard.visit(Visit::Subject::Parked, Visit::Action::Retry);
  shard.advance(1s);
  EXPECT_EQ(shard.state("a"), "bad[1];");
  shard.request(Visit{.partition = partition_of("a"),
                      .subject = Visit::Subject::Parked,
                      .action = Visit::Action::Drop,
                      .sequence = shard.visit(Visit::Subject::Parked).at(0).sequence});
  shard.advance(1s);
  EXPECT_EQ(shard.state("a"), "bad[1];take[3];");
}

TEST(EntityHost, NoSendRunsBetweenThePagesOfADrop) {
  TestShard shard;
  shard.application->throws_in("bad");
  const std::string arguments = "[" + std::string(4000, ' ') + "]";
  for (std::uint64_t number = 1; number <= 80; ++number) {
    const Event event{Event::Cause::Send, {"Box", "a"}, number == 1 ? "bad" : "take", arguments};
    const std::string message = cluster::encode(Outgoing{Message{event, {"Box", "x"}, 1, number}});
    shard.request(Deliver{partition_of("a"), {message}});
  }
  ASSERT_LT(shard.visit(Visit::Subject::Parked, Visit::Action::Drop).size(), 80U);
  shard.advance(1s);
  EXPECT_EQ(shard.state("a").size(), 0U);
}

TEST(EntityHost, TimersThatCannotBeParkedAreRetriedAtABoundedRate) {
  TestShard shard;
  shard.use_up_margin();
  int runs = 0;
  shard.application->behaviors["ring"] = [&](const Event&, Environment&, Outcome& outcome) {
    ++runs;
    outcome = {Outcome::End::Failed, std::string(200, 'x')};
  };
  shard.application->on_act([](Outcome& outcome) {
    for (int i = 0; i < 1000; ++i)
      outcome.timers.push_back({"ring", "[" + std::to_string(i) + "]", 0s});
  });
  shard.request("Box/a/act");
  shard.advance(1100ms);
  EXPECT_GT(runs, 1000);
  EXPECT_LE(runs, 1051);
}

TEST(EntityHost, ResultsExceedTheCapacityOnlyByTheirReserve) {
  TestShard shard(attribute(Limits::kCapacity, 1));
  const std::string arguments = "[" + std::string(kJsonBytesMax - 2, ' ') + "]";
  shard.application->behaviors["act"] = [&](const Event&, Environment&, Outcome& outcome) {
    outcome.sends.assign(7, {{"Box", "b"}, "take", arguments});
    outcome.tasks = {{"work", "[]", Continuation{"act", "[]"}}};
  };
  shard.request("Box/a/act");
  std::uint64_t results = 0;
  while (results < 20 &&
         shard.request(Finish{partition_of("a"), 8 * (results + 1), {.text = "1"}}) == "ok ")
    ++results;
  EXPECT_EQ(results, 9U);
}

TEST(EntityHost, ParkedEventsBeyondTheirLimitCountTowardsTheCapacity) {
  TestShard shard(attribute(Limits::kParked, 1));
  shard.application->throws_in("bad");
  EXPECT_EQ(offer(shard, "x", "a", 1, "bad"), "ok 1");
  EXPECT_EQ(offer(shard, "x", "a", 2, "bad"), "ok 1");
  EXPECT_EQ(shard.usage().data, shard.usage().parked - 1);
  EXPECT_EQ(shard.request("Box/b/act"), "ok null");
  shard.use_up_margin();
  EXPECT_EQ(offer(shard, "x", "a", 3, "bad"), "ok 0");
}

TEST(EntityHost, AtTheEndOfTheMarginATimerThatOnlySetsItselfAgainKeepsItsRate) {
  TestShard shard;
  shard.elapsed = 1h;
  int runs = 0;
  shard.application->behaviors["ring"] = [&](const Event&, Environment&, Outcome& outcome) {
    ++runs;
    outcome = {.text = "null", .state = "{}", .timers = {{"ring", "[]", 10s}}};
  };
  set_timer(shard, "[]", 10s);
  shard.use_up_margin();
  shard.advance(55s);
  EXPECT_EQ(runs, 5);
}

TEST(EntityHost, CancellingAParkedTimerRemovesIt) {
  TestShard shard;
  shard.application->throws_in("ring");
  set_timer(shard, "[]", 1s);
  shard.advance(2s);
  EXPECT_EQ(shard.visit(Visit::Subject::Parked).size(), 1U);
  set_timer(shard, "[]", std::nullopt);
  EXPECT_TRUE(shard.visit(Visit::Subject::Parked).empty());
}

TEST(EntityHost, ADeletionDropsTheStateTheTimersAndLateResults) {
  TestShard shard;
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"ring", "[]", 1s}};
    outcome.tasks = {{"work", "[]", Continuation{"done", "[7]"}}};
  });
  shard.request("Box/a/act");
  shard.application->on_act([](Outcome& outcome) { outcome.deletes = true; });
  shard.request("Box/a/act");
  shard.application->on_act([](Outcome& outcome) {
    outcome.tasks = {{"work", "[]", Continuation{"done", "[8]"}}};
  });
  shard.request("Box/a/act");
  for (const std::uint64_t sequence : {1U, 2U, 2U})
    shard.request(Finish{partition_of("a"), sequence, {.text = "true"}});
  shard.advance(1min);
  EXPECT_EQ(shard.state("a"), "act;done[true,8];");
  EXPECT_TRUE(shard.visit(Visit::Subject::Tasks).empty());
}

TEST(EntityHost, AFullShardRefusesToGrowButCanBeDrained) {
  TestShard shard(attribute(Limits::kCapacity, 1));
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_TRUE(shard.request("Box/b/act").starts_with("unavailable "));
  shard.use_up_margin();
  EXPECT_EQ(offer(shard, "x", "b", 1, "take"), "ok 0");
  shard.application->on_act([](Outcome& outcome) { outcome.deletes = true; });
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(offer(shard, "x", "b", 1, "take"), "ok 1");
  EXPECT_EQ(shard.state("b"), "take[1];");
}

TEST(EntityHost, ABacklogStopsTheWritesOfClientsButNotTheRelay) {
  TestShard shard(attribute(Limits::kBacklog, 1));
  shard.application->on_act([](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "take", "[]"}};
  });
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_TRUE(shard.request("Box/a/act").starts_with("unavailable "));
  EXPECT_EQ(offer(shard, "x", "c", 1, "take"), "ok 1");
  EXPECT_EQ(shard.request(Acknowledge{partition_of("a"), {1}}), "ok ");
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
}

TEST(EntityHost, AFreezeStopsBothEndsOfALaneUntilItExpires) {
  TestShard shard;
  shard.request(Freeze{0, 5s});
  EXPECT_EQ(offer(shard, "x", "a", 1, "take"), "ok 0");
  EXPECT_TRUE(shard.request(Acknowledge{0, {1}}).starts_with("unavailable "));
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  shard.advance(5s);
  EXPECT_EQ(offer(shard, "x", "a", 1, "take"), "ok 1");
}

/// One step of an operator may terminate workflows in several partitions, whose times differ.
TEST(ShardRecords, ReportsNoTimeOfAnotherPartitionForAnEvent) {
  TestShard shard;
  HostState host{shard.application, 1, 1, Limits(shard.attributes)};
  ShardRecords records(host, shard, shard, false);
  ASSERT_NE(partition_of("a"), partition_of("b"));
  const base::Duration time = records.event_time(partition_of("a"));
  EXPECT_EQ(records.noted_time_of({Event::Cause::Call, {"Box", "a"}, "act"}), time);
  EXPECT_EQ(records.noted_time_of({Event::Cause::Call, {"Box", "b"}, "act"}), std::nullopt);
}

}  // namespace
}  // namespace ovid::entities
