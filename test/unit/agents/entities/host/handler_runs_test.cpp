#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "../scripted_runner.hpp"
#include "../test_shard.hpp"
#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

class EntityRunner : public testing::Test {
 protected:
  using Names = std::vector<std::string>;

  EntityRunner() { shard.host->use(runner); }

  void make_slow(const std::string& method) {
    runner->is_slow = [method](const Event& event) { return event.method == method; };
  }
  void read_time_in(const std::string& method) {
    shard.application->behaviors[method] = [](const Event&, Environment& environment,
                                              Outcome& outcome) {
      outcome.text = std::to_string(environment.now() / 1ms);
    };
  }
  /// Serves the requests as one batch, and returns the replies.
  Names serve_batch(const std::vector<std::string_view>& requests) {
    Names replies;
    for (shard.upcoming = requests; !shard.upcoming.empty();) {
      const std::string_view request = shard.upcoming.front();
      shard.upcoming = shard.upcoming.subspan(1);
      replies.push_back(shard.request(request));
    }
    return replies;
  }
  /// Returns a delivery from Box/a, with one message for each entity and method.
  static std::string delivery(const std::vector<std::pair<std::string, std::string>>& sends) {
    Names messages;
    for (const auto& [key, method] : sends) {
      const std::uint64_t number = messages.size() + 1;
      const Event event{Event::Cause::Send, {"Box", key}, method, "[]"};
      messages.push_back(
          cluster::encode(Outgoing{Message{event, {"Box", "a"}, number, number, 1}}));
    }
    return text_of(Deliver{partition_of(sends.front().first), {messages.begin(), messages.end()}});
  }
  void set_timers(const std::vector<TimerChange>& timers) {
    shard.application->on_act([=](Outcome& outcome) { outcome.timers = timers; });
    ASSERT_EQ(shard.request("Box/a/act"), "ok null");
    shard.application->behaviors.clear();
  }

  TestShard shard;
  const std::shared_ptr<ScriptedRunner> runner =
      std::make_shared<ScriptedRunner>(shard.application);
};

TEST_F(EntityRunner, ALateHandlerThatSetsATimerAwaitsARoundAndRunsOnce) {
  make_slow("act");
  shard.application->on_act([](Outcome& outcome) { outcome.timers = {{"ring", "[]", 1s}}; });
  shard.staleness = 200ms;
  shard.request("Box/a/act");
  runner->finish();
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  EXPECT_TRUE(shard.host->awaits_round());
  shard.staleness.reset();
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(runner->started, Names{"a/act"});
}

TEST_F(EntityRunner, ALateHandlerIsNotStartedAheadAgainAfterItsRound) {
  make_slow("act");
  shard.application->on_act([](Outcome& outcome) { outcome.timers = {{"ring", "[]", 1s}}; });
  shard.staleness = 200ms;
  shard.request("Box/a/act");
  runner->finish();
  ASSERT_EQ(shard.request("Box/a/act"), "postponed");
  shard.staleness.reset();
  make_slow("none");
  runner->ahead_max = 8;
  const std::vector<std::string_view> upcoming{"Box/b/act"};
  shard.upcoming = upcoming;
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(runner->started, (Names{"a/act", "b/act"}));
}

TEST_F(EntityRunner, ADeliveryAwaitsARoundForItsSecondHandlerAndLosesNoTraceback) {
  shard.application->behaviors["take"] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.log = {{.severity = base::Severity::Error, .text = "boom", .is_traceback = true}};
  };
  read_time_in("ring");
  shard.staleness = 200ms;
  const std::string sends = delivery({{"b", "take"}, {"b", "ring"}});
  EXPECT_EQ(shard.request(std::string_view(sends)), "postponed");
  shard.staleness.reset();
  shard.logged_fields.clear();
  EXPECT_EQ(shard.request(std::string_view(sends)), "ok 2");
  EXPECT_EQ(shard.logged_fields.size(), 1U);
}

TEST_F(EntityRunner, DeadlinesAreStampedWhileTheWorkerIsDown) {
  set_timers({{"ring", "[]", 0s}});
  shard.staleness = 200ms;
  set_timers({{kForgetMethod, "[]", 1h}});
  ASSERT_EQ(usage_of(shard.stored, Space::Provisional).entries, 1U);
  runner->is_down = true;
  shard.advance(2s);
  EXPECT_EQ(usage_of(shard.stored, Space::Provisional).entries, 0U);
}

TEST_F(EntityRunner, ALateOutcomeIsUsedOnce) {
  make_slow("act");
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  EXPECT_TRUE(shard.host->is_waiting());
  EXPECT_EQ(shard.stored.bytes(), 0U);
  runner->finish();
  EXPECT_FALSE(shard.host->is_waiting());
  shard.elapsed += 1ms;
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(runner->started, Names{"a/act"});
  EXPECT_EQ(runner->kept(), 0U);
}

TEST_F(EntityRunner, ALateOutcomeThatHasReadAnotherTimeOrHasExpiredIsNotUsed) {
  make_slow("act");
  read_time_in("act");
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  runner->expire();
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  runner->finish();
  shard.elapsed += 7ms;
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  runner->finish();
  EXPECT_EQ(shard.request("Box/a/act"), "ok 7");
  EXPECT_EQ(runner->started.size(), 3U);
}

TEST_F(EntityRunner, ADeliveryEndsBeforeALateHandlerWhoseOutcomeTheNextOneUses) {
  const std::string request = delivery({{"b", "first"}, {"b", "second"}, {"b", "third"}});
  make_slow("second");
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 1");
  EXPECT_FALSE(shard.host->is_waiting());
  EXPECT_EQ(shard.request(std::string_view(request)), "postponed");
  runner->finish();
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 2");
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 3");
  EXPECT_EQ(runner->started, (Names{"b/first", "b/second", "b/third"}));
  EXPECT_EQ(shard.state("b"), "first[];second[];third[];");
}

TEST_F(EntityRunner, AnEarlyOutcomeIsNotUsedForAnotherState) {
  const std::string request = delivery({{"b", "first"}, {"b", "second"}});
  make_slow("second");
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 1");
  runner->finish();
  runner->is_slow = {};
  EXPECT_EQ(shard.request("Box/b/act"), "ok null");
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 2");
  EXPECT_EQ(shard.state("b"), "first[];act;second[];");
}

TEST_F(EntityRunner, ATimerWhoseHandlerIsLateStaysDue) {
  set_timers({{"quick", "[]", 1s}, {"slow", "[]", 1s}});
  make_slow("slow");
  shard.advance(2s);
  EXPECT_TRUE(shard.host->is_waiting());
  ASSERT_EQ(shard.visit(Visit::Subject::Timers).size(), 1U);
  runner->finish();
  runner->is_slow = {};
  shard.wakes_at = shard.elapsed;
  shard.advance(1s);
  EXPECT_EQ(shard.state("a"), "act;quick[];slow[];");
}

TEST_F(EntityRunner, ALateHandlerDoesNotDelayTheNextTimerByItsOwnDuration) {
  set_timers({{"slow", "[]", 1s}, {"next", "[]", 5s}});
  make_slow("slow");
  shard.advance(1500ms);
  runner->finish();
  shard.wake();  // The group repeats the step at its old time, however long it has waited.
  EXPECT_EQ(shard.wakes_at, shard.elapsed);
}

TEST_F(EntityRunner, TheHandlersOfOtherEntitiesStartAheadOfTheirSteps) {
  ASSERT_EQ(shard.request("Box/k/act?idempotency_key=used"), "ok null");
  runner->started.clear();
  runner->ahead_max = 8;
  make_slow("none");
  const std::string sends = delivery({{"{x}1", "take"}, {"{x}2", "take"}});
  const std::vector<std::string_view> batch{
      "Box/a/act", "Box/k/act?idempotency_key=used", "nonsense", sends, "Box/a/state", "Box/b/act"};
  shard.upcoming = std::span(batch).subspan(1);
  EXPECT_EQ(shard.request(batch.front()), "ok null");
  EXPECT_EQ(runner->started, (Names{"a/act", "{x}1/take", "{x}2/take"}));
  const Names replies = serve_batch({batch.begin() + 1, batch.end()});
  EXPECT_EQ(replies[2], "ok 2");
  EXPECT_EQ(replies[3], "ok act;");
  EXPECT_EQ(runner->started, (Names{"a/act", "{x}1/take", "{x}2/take", "a/state", "b/act"}));
  EXPECT_EQ(runner->kept(), 0U);
}

TEST_F(EntityRunner, TheResultsOfTasksStartAheadOfTheirSteps) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.tasks = {{"work", "[]", Continuation{"take", "[]"}}};
  });
  shard.request("Box/{x}1/act");
  shard.request("Box/{x}2/act");
  Names reports;
  for (const Item& task : shard.visit(Visit::Subject::Tasks))
    reports.push_back(text_of(Request(Finish{
        partition_of("{x}"), task.sequence, {TaskResult::End::Returned, "1"}, task.task_id, 1})));
  runner->started.clear();
  runner->ahead_max = 8;
  make_slow("none");
  const std::vector<std::string_view> rest{reports.at(1)};
  shard.upcoming = rest;
  shard.request(std::string_view(reports.at(0)));
  EXPECT_EQ(runner->started, (Names{"{x}1/take", "{x}2/take"}));
  serve_batch(rest);
  EXPECT_EQ(runner->started.size(), 2U);
  EXPECT_EQ(shard.state("{x}2"), "act;take[1];");
}

TEST_F(EntityRunner, TheDueTimersOfOtherEntitiesStartTogether) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"first", "[]", 1s}, {"second", "[]", 1s}, {"later", "[]", 60s}};
  });
  serve_batch({"Box/{x}1/act", "Box/{x}2/act", "Box/b/act"});
  runner->started.clear();
  runner->ahead_max = 64;
  make_slow("first");
  shard.advance(2s);
  EXPECT_EQ(std::multiset(runner->started.begin(), runner->started.end()),
            (std::multiset<std::string>{"{x}1/first", "{x}2/first", "b/first"}));
  runner->finish();
  shard.wakes_at = shard.elapsed;
  shard.advance(1s);
  EXPECT_EQ(runner->started.size(), 6U);
  EXPECT_EQ(shard.state("{x}2"), "act;first[];second[];");
}

TEST_F(EntityRunner, AHostThatEndsAbandonsItsRuns) {
  runner->ahead_max = 8;
  make_slow("act");
  const std::vector<std::string_view> batch{"Box/b/act"};
  shard.upcoming = batch;
  EXPECT_EQ(shard.request("Box/a/act"), "postponed");
  EXPECT_EQ(runner->kept(), 2U);
  shard.start();
  EXPECT_EQ(runner->kept(), 0U);
}

TEST_F(EntityRunner, AnUnavailableWorkerLosesNoCallSendOrTimer) {
  set_timers({{"ring", "[]", 1s}});
  const std::string request = delivery({{"a", "take"}});
  runner->is_down = true;
  runner->started.clear();
  EXPECT_EQ(shard.request("Box/a/act?idempotency_key=k"), "unavailable down");
  EXPECT_EQ(shard.request(std::string_view(request)), "unavailable down");
  shard.advance(3500ms);
  EXPECT_EQ(runner->started.size(), 5U);
  runner->is_down = false;
  EXPECT_EQ(shard.request("Box/a/act?idempotency_key=k"), "ok null");
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 1");
  shard.advance(10s);
  EXPECT_EQ(shard.state("a"), "act;act;take[];ring[];");
}

TEST_F(EntityRunner, AnEventThatABreakerHasParkedRunsOnceItIsClosed) {
  runner->is_suspending = true;
  EXPECT_EQ(shard.request("Box/a/act"), "failed it has hung");
  EXPECT_EQ(shard.request(std::string_view(delivery({{"a", "first"}, {"a", "second"}}))), "ok 2");
  const std::size_t written = shard.written_bytes;
  shard.advance(60s);
  EXPECT_EQ(shard.written_bytes, written);
  EXPECT_LT(runner->started.size(), 20U);
  ASSERT_EQ(shard.visit(Visit::Subject::Parked).size(), 2U);
  runner->is_suspending = false;
  shard.advance(11s);
  EXPECT_EQ(shard.state("a"), "first[];second[];");
}

TEST_F(EntityRunner, PostponedResultsDoNotKeepTheLastParkedEventsFromBeingTried) {
  constexpr int kParked = 300;  // One step tries fewer events than this.
  shard.application->on_act([](Outcome& outcome) {
    outcome.tasks = {{"work", "[]", Continuation{"take", "[]"}}};
    for (int i = 0; i < kParked; ++i) outcome.timers.push_back({std::to_string(i), "[]", 1s});
  });
  ASSERT_EQ(shard.request("Box/a/act"), "ok null");
  runner->is_suspending = true;
  shard.advance(2s);
  const Item task = shard.visit(Visit::Subject::Tasks).at(0);
  const Finish finish{
      partition_of("a"), task.sequence, {TaskResult::End::Returned, "7"}, task.task_id, 1};
  make_slow("take");
  runner->started.clear();
  shard.elapsed += 10s;
  for (int i = 0; i < 5; ++i) {
    runner->is_suspending = false;
    ASSERT_EQ(shard.request(finish), "postponed");
    runner->expire();
    shard.request("Box/a/state");
    runner->is_suspending = true;
    shard.wake();
  }
  std::erase_if(runner->started,
                [](const std::string& name) { return name == "a/take" || name == "a/state"; });
  EXPECT_EQ(std::ssize(std::set(runner->started.begin(), runner->started.end())), kParked);
}

TEST_F(EntityRunner, AnOperatorsRetryResetsTheBreakersEvenIfNothingIsParked) {
  shard.visit(Visit::Subject::Parked, Visit::Action::Retry);
  EXPECT_EQ(runner->resets, 1);
}

TEST_F(EntityRunner, TheDeadlineIsAnAttribute) {
  shard.request("Box/a/act");
  EXPECT_EQ(runner->last_deadline, 10s);
  TestShard patient(attribute("handler_seconds", 45));
  patient.host->use(runner);
  patient.request("Box/a/act");
  EXPECT_EQ(runner->last_deadline, 45s);
}

TEST_F(EntityRunner, TimersAndParkedEventsTakeTurns) {
  shard.application->throws_in("take");
  std::vector<std::pair<std::string, std::string>> sends(1000, {"b", "take"});
  const std::string request = delivery(sends);
  while (shard.request(std::string_view(request)) != "ok 1000") {
  }
  std::vector<TimerChange> timers;
  for (int i = 0; i < 1000; ++i) timers.push_back({"ring", "[" + std::to_string(i) + "]", 0s});
  set_timers(timers);
  shard.visit(Visit::Subject::Parked, Visit::Action::Retry);
  runner->started.clear();
  shard.advance(1s);
  ASSERT_EQ(runner->started.size(), 2000U);
  const auto half = std::span(runner->started).first(1000);
  EXPECT_GT(std::ranges::count(half, "a/ring"), 250);
  EXPECT_GT(std::ranges::count(half, "b/take"), 250);
}

}  // namespace
}  // namespace ovid::entities
