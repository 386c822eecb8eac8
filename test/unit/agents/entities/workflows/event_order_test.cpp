#include "agents/entities/workflows/event_order.hpp"

#include <chrono>
#include <memory>

#include "../scripted_runner.hpp"
#include "../test_workflow.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

class TimeoutOrder : public WorkflowShard {
 protected:
  /// Lets the deadline pass without a step, as an outage does.
  void miss_the_deadline() { shard.elapsed += 61s; }

  const Outcome bug{Outcome::End::Failed, "boom"};
};

TEST_F(TimeoutOrder, NoKindOfLateEventBeatsATimeoutThatHasNotFiredYet) {
  const std::vector<std::function<void()>> events{
      [&] { shard.request("Box/a/take"); }, [&] { shard.request("Box/a/cancel"); },
      [&] { send("take"); }, [&] { send("note"); }, [&] { finish_task(); }};
  for (const auto& event : events) {
    handled.clear();
    wait_for_task();
    miss_the_deadline();
    event();
    EXPECT_TRUE(handled.starts_with("#timeout ") && handled != "#timeout ") << handled;
  }
}

TEST_F(TimeoutOrder, NoEventEndsAWaitBeforeItsDate) {
  wait_at(kReceive);
  shard.elapsed += 60s + 10ms;
  shard.unix_lag = 30ms;
  send("note");
  EXPECT_EQ(handled, "note ");
  shard.elapsed += 21ms;
  send("note");
  EXPECT_EQ(handled, "note #timeout note ");
}

TEST_F(TimeoutOrder, ATimeoutBeatsALateSignalAfterTheClocksWereSetBack) {
  wait_at(kReceive);
  shard.unix_lag = 1h;
  miss_the_deadline();
  send("take");
  EXPECT_EQ(handled, "#timeout take ");
}

TEST_F(TimeoutOrder, AnOperatorsLateRefusalRunsNoHandlerAndComesAfterTheTimeout) {
  wait_for_task();
  miss_the_deadline();
  shard.visit(Visit::Subject::Tasks, Visit::Action::Refuse);
  EXPECT_EQ(handled, "");
  shard.advance(20s);
  EXPECT_EQ(handled, "#timeout #reply ");
}

TEST_F(TimeoutOrder, AWaitWhoseDateHasPassedEndsBeforeTheEventButALoopOfThemDoesNot) {
  wait_at(kReceive);
  on_event = [](const Event& event, Outcome& outcome) {
    if (event.method == kTimeoutMethod) outcome.timers = {{kTimeoutMethod, "[]", 0s}};
  };
  miss_the_deadline();
  EXPECT_TRUE(send("take"));
  EXPECT_TRUE(handled.starts_with("#timeout #timeout ") && handled.ends_with("take ")) << handled;
}

TEST_F(TimeoutOrder, AResultWhoseHandlerIsLateAfterATimeoutIsNotLost) {
  const auto runner = std::make_shared<ScriptedRunner>(shard.application);
  shard.host->use(runner);
  wait_for_task();
  runner->is_slow = [](const Event& event) { return event.method == kReplyMethod; };
  miss_the_deadline();
  EXPECT_TRUE(finish_task().starts_with("ok"));
  EXPECT_EQ(shard.visit(Visit::Subject::Parked).size(), 1U);
  runner->finish();
  shard.advance(1s);
  EXPECT_EQ(handled, "#timeout #reply ");
  EXPECT_TRUE(shard.visit(Visit::Subject::Parked).empty());
}

TEST_F(TimeoutOrder, AnEarlierSignalThatIsParkedHoldsBackTheTimeoutAndWhatCouldEndItsWait) {
  wait_at(kReceive);
  bugs["take"] = bug;
  send("take", "[1]");
  shard.advance(5min);
  bugs.clear();
  EXPECT_TRUE(shard.request("Box/a/take").starts_with("failed"));
  EXPECT_TRUE(shard.request("Box/a/cancel").starts_with("failed"));
  EXPECT_TRUE(shard.request("Box/a/note").starts_with("ok"));
  send("take", "[2]", "another");
  correct_the_code();
  EXPECT_EQ(handled, "note take[1] take[2] ");
}

TEST_F(TimeoutOrder, AnEarlierResultThatIsParkedHoldsItBackAcrossAMove) {
  wait_for_task();
  bugs[kReplyMethod] = bug;
  finish_task();
  shard.advance(5min);
  TestShard source;
  std::swap(source.stored, shard.stored);
  source.elapsed = std::exchange(shard.elapsed, 1s);
  shard.start();
  shard.import(source);
  shard.advance(5min);
  correct_the_code();
  EXPECT_EQ(handled, "#reply ");
}

TEST_F(TimeoutOrder, BeforeTheDeadlineAParkedSignalHoldsBackWhatCouldEndItsWait) {
  wait_at(kReceive);
  bugs["take"] = bug;
  send("take", "[1]", "z");
  bugs.clear();
  EXPECT_TRUE(shard.request("Box/a/cancel").starts_with("unavailable"));
  send("cancel", "[]", "y");
  send("take", "[2]", "x");
  send("note", "[]", "w");
  shard.start(2);
  shard.advance(1s);
  EXPECT_EQ(handled, "note take[1] cancel take[2] ");
}

TEST_F(TimeoutOrder, SignalsOfOneMethodKeepTheirOrderBeforeTheyAreAwaited) {
  wait_at(kWithin);
  bugs["note"] = bug;
  send("note", "[1]", "z");
  bugs.clear();
  send("note", "[2]", "y");
  send("cancel");
  EXPECT_EQ(shard.application->last_pending, std::vector<std::string>{"@note"});
  correct_the_code();
  EXPECT_EQ(handled, "cancel note[1] note[2] ");
}

TEST_F(TimeoutOrder, ARefusedSendHoldsBackNoCancellation) {
  wait_at(kReceive);
  bugs["take"] = {Outcome::End::Refused, "no"};
  send("take");
  EXPECT_EQ(shard.request("Box/a/cancel"), "ok null");
  EXPECT_TRUE(shard.application->last_pending.empty());
}

TEST_F(TimeoutOrder, ASignalThatCannotEndTheWaitHoldsNothingBack) {
  wait_at(kReceive);
  bugs["note"] = bug;
  send("note");
  shard.advance(61s);
  EXPECT_EQ(handled, "#timeout ");
}

TEST_F(TimeoutOrder, NeitherDoesARefusedSendOrOneBehindIt) {
  wait_at(kReceive);
  bugs["take"] = {Outcome::End::Refused, "no"};
  send("take");
  send("take");
  shard.advance(61s);
  EXPECT_EQ(handled, "#timeout ");
}

TEST_F(TimeoutOrder, TheTimeoutRunsOnceTheEarlierEventIsDropped) {
  wait_at(kReceive);
  bugs["take"] = bug;
  send("take");
  shard.advance(5min);
  EXPECT_EQ(shard.visit(Visit::Subject::Parked, Visit::Action::Drop).size(), 1U);
  shard.advance(10s);
  EXPECT_EQ(handled, "#timeout ");
}

TEST(ParkedEvents, OfTheLastReleaseAreKnownAsRefused) {
  const auto is_refused = [](const char* error) {
    return cluster::decode_stored<Parked>(cluster::encode(Parked{.error = error})).is_refused;
  };
  EXPECT_EQ(is_refused("refused: no"), true);
  EXPECT_EQ(is_refused("KeyError"), false);
}

}  // namespace
}  // namespace ovid::entities
