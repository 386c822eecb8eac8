// What the simulator does with an application's fakes, timers, loops and final checks.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/check/application_state.hpp"
#include "agents/entities/check/handler_coverage.hpp"
#include "agents/entities/kind.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "verify/sim/service/campaign.hpp"

namespace ovid::app {
namespace {

/// Each entity has one number as its state. `start` is public, and `next` is not.
struct Counters final : entities::Application {
  using Access = entities::Schema::Access;

  const entities::Schema& schema() const override { return described; }
  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment&) override {
    entities::Outcome outcome{.text = "null"};
    int count = state ? std::stoi(state->json) : 0;
    handler(event, count, outcome);
    outcome.state = std::to_string(count);
    return outcome;
  }
  std::string decoding_error(const entities::EntityId&, const entities::StoredState&) override {
    return {};
  }
  entities::TaskResult fake(const entities::TaskAttempt&, entities::Environment&) override {
    return {entities::TaskResult::End::Failed, "it has no fake"};
  }
  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment) override {
    if (timed_body) return timed_body(environment.unix_time());
    return body(attempt, fakes.contains("Bank") ? fakes.at("Bank") : "");
  }

  std::function<void(const entities::Event&, int& count, entities::Outcome&)> handler;
  std::function<entities::AttemptRun(const entities::TaskAttempt&, std::string bank)> body;
  std::function<entities::AttemptRun(base::Duration unix_time)> timed_body;
  entities::Schema described{
      {{"Counter", "Counter", {{"start", "start", Access::Public, "{}"}, {"next", "next"}}}},
      {{"work", "work", std::chrono::seconds(1), 8, std::nullopt, std::nullopt, true}}};
};

/// What the checks of a test see.
struct CountersView {
  int sum = 0;
  std::size_t calls = 0;
  std::size_t tasks = 0;
  std::string bank{};
};
using CountersCheck = std::function<bool(const CountersView&)>;

class CountersChecker final : public agent::Promises, public entities::Observer {
 public:
  CountersChecker(CountersCheck at_end, CountersCheck after_fakes)
      : at_end_(std::move(at_end)), after_fakes_(std::move(after_fakes)) {}

 private:
  using Kind = entities::ApplicationState::Kind;

  void event(const agent::Event&) override {}
  void effect(const agent::Effect&) override {}
  void stepped() override {}
  void observed(const entities::Observation& seen, std::uint32_t version) override {
    state_.apply(seen, version);
  }
  void called_fakes(std::span<const entities::OutsideCall> calls) override {
    state_.apply(calls);
    if (after_fakes_ && !after_fakes_(view())) broken("the invariant fails");
  }
  bool tolerates_restores() const override { return false; }
  void restored(const std::map<entities::EntityId, entities::StoredState>&) override {}
  bool checks_short_runs() const override { return at_end_ != nullptr; }
  std::vector<std::string> drop_final_checks() override {
    at_end_ = nullptr;
    return {"at_end"};
  }
  bool wants_remaining_timers() const override { return true; }
  std::optional<std::string> failing_final_check() override {
    return !at_end_ || at_end_(view()) ? std::nullopt : std::optional("at_end");
  }
  void finish() override {
    if (failing_final_check()) broken("the final check fails");
  }

  CountersView view() const {
    CountersView seen{0, state_.items(Kind::Call).size(), state_.items(Kind::Task).size(),
                      state_.fake_states()["Bank"]};
    for (const auto& each : state_.items(Kind::Entity)) seen.sum += std::stoi(each->json);
    return seen;
  }

  CountersCheck at_end_;
  const CountersCheck after_fakes_;
  entities::ApplicationState state_;
};

class ApplicationRunTest : public testing::Test {
 protected:
  using Event = entities::Event;
  using Outcome = entities::Outcome;
  using Attempt = entities::TaskAttempt;

  ApplicationRunTest() {
    kind_.promises = [this](const config::Configuration&) {
      return std::make_unique<CountersChecker>(at_end_, after_fakes_);
    };
    // The entities count the tasks that have returned.
    code_->handler = [](const Event& event, int& count, Outcome& outcome) {
      if (event.method == "next")
        ++count;
      else
        outcome.tasks = {{"work", "[]", entities::Continuation{"next", "[]"}}};
    };
  }

  void call_once() {
    kind_.calls = [](const WorkloadContext&) {
      return TerminalWorkload{[left = 1]() mutable {
        return left-- > 0 ? std::optional<std::string>("Counter/a/start []") : std::nullopt;
      }};
    };
  }

  /// Returns the verdict of the first seed that fails, or else of the last.
  sim::Verdict run(std::uint64_t seeds, const std::string& faults = "none") const {
    const AgentKinds kinds{kind_};
    sim::CampaignOptions campaign;
    campaign.mode = sim::ServiceMode();
    campaign.length = std::chrono::seconds(faults == "none" ? 4 : 10);
    campaign.faults = std::get<sim::Faults>(sim::parse_faults(faults));
    campaign.links = link::Config::for_grid({}, 1, 1);
    campaign.broadcasts = false;
    campaign.draw = draws_settings_;
    service_sim::simulate({std::get<config::Configuration>(parse_service(service_, kinds))}, kinds,
                          campaign);
    sim::Verdict verdict;
    for (std::uint64_t seed = 1; seed <= seeds && !verdict.violation; ++seed) {
      verdict = sim::run_seed(campaign, seed);
      for (const auto& [state, count] : verdict.coverage.states) reached_.insert(state);
    }
    return verdict;
  }
  std::string violation(std::uint64_t seeds, const std::string& faults = "none") const {
    return run(seeds, faults).violation.value_or("");
  }

  /// The bank's state has one character for each of these calls.
  static entities::AttemptRun calling(std::string bank, const std::string& calls) {
    entities::AttemptRun done{{.text = "null"}};
    for (const char each : calls) done.calls.push_back({"Bank", "call()", "null", bank += each});
    return done;
  }

  const std::shared_ptr<Counters> code_ = std::make_shared<Counters>();
  std::string service_ = "name = 'x'\nboxes.a = '127.0.0.1:5101'\nagents.app.type = 'app'";
  mutable std::set<std::string> reached_;  // by any seed
  bool draws_settings_ = false;
  AgentKind kind_ = entities::kind_of("app", code_, 1, 1);
  CountersCheck at_end_;
  CountersCheck after_fakes_;
};

TEST_F(ApplicationRunTest, FindsADoubleChargeUnlessTheIdOfTheTaskIsItsKey) {
  code_->body = [](const Attempt&, const std::string& bank) { return calling(bank, "$"); };
  at_end_ = [](const CountersView& seen) { return std::ranges::count(seen.bank, '$') == seen.sum; };
  EXPECT_EQ(violation(2), "");
  EXPECT_EQ(violation(20, "crash"), "the final check fails");
  code_->body = [](const Attempt& attempt, const std::string& bank) {
    const std::string entry = attempt.id + "$";
    const bool is_new = bank.find(entry) == std::string::npos;
    return entities::AttemptRun{{.text = is_new ? "true" : "false"},
                                {{"Bank", "charge()", "null", is_new ? bank + entry : bank}}};
  };
  EXPECT_EQ(violation(8, "crash"), "");
}

TEST_F(ApplicationRunTest, AnAttemptMayBeCutOffBetweenItsCalls) {
  code_->body = [](const Attempt&, const std::string& bank) { return calling(bank, "()"); };
  after_fakes_ = [](const CountersView& seen) { return seen.bank.ends_with(')'); };
  EXPECT_EQ(violation(20, "crash"), "box a: app: the invariant fails");
}

TEST_F(ApplicationRunTest, AnAttemptMayComeAfterItsTaskHasEndedButNeverBeforeItsStart) {
  code_->body = [](const Attempt&, const std::string& bank) { return calling(bank, "$"); };
  after_fakes_ = [](const CountersView& seen) { return seen.tasks > 0; };
  EXPECT_EQ(violation(2), "");
  const sim::Verdict verdict = run(20, "crash");
  EXPECT_EQ(verdict.violation, "box a: app: the invariant fails");
  EXPECT_TRUE(verdict.coverage.states.contains("task attempt came late"));
}

TEST_F(ApplicationRunTest, AnExceptionIsRetriedButNotForeverAndAMistakeIsNot) {
  call_once();
  std::uint32_t failures = 20;
  code_->body = [&](const Attempt& attempt, const std::string& bank) {
    entities::AttemptRun done = calling(bank, "$");
    if (attempt.number <= failures) done.result = {entities::TaskResult::End::Failed, "down"};
    return done;
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 1 && seen.bank.size() == 21; };
  EXPECT_EQ(violation(1), "");
  failures = 1000;
  EXPECT_EQ(
      violation(1),
      "box a: app: a task never ends: work() of Counter/a has failed 100 times in a row: down");
  code_->body = [](const Attempt&, const std::string&) {
    return entities::AttemptRun{.mistake = "it opens a socket"};
  };
  EXPECT_EQ(violation(1),
            "box a: app: the body of the task work() of Counter/a is wrong: it opens a socket");
}

TEST_F(ApplicationRunTest, FinalChecksWaitForAChainOfTimersButNotForARecurringOne) {
  call_once();
  int last = 8;
  code_->handler = [&](const Event&, int& count, Outcome& outcome) {
    if (++count != last) outcome.timers = {{"next", "[]", std::chrono::seconds(10)}};
  };
  at_end_ = [](const CountersView& seen) { return seen.sum >= 8; };
  EXPECT_EQ(violation(1), "");
  last = 0;
  EXPECT_EQ(violation(1), "");
}

TEST_F(ApplicationRunTest, TimersThatOutlastTheRunFireBeforeTheFinalChecks) {
  call_once();
  int last = 3;
  code_->body = [](const Attempt&, const std::string& bank) { return calling(bank, "$"); };
  code_->handler = [&](const Event& event, int& count, Outcome& outcome) {
    if (event.cause == Event::Cause::Timer)
      outcome.sends = {{event.entity, "next", "[]"}};
    else if (event.cause == Event::Cause::Send)
      outcome.tasks = {{"work", "[]", entities::Continuation{"next", "[]"}}};
    else if (event.cause == Event::Cause::Call || ++count != last)
      outcome.timers = {{"next", "[]", std::chrono::hours(1)}};
  };
  at_end_ = [&](const CountersView& seen) {
    return seen.sum == last && std::ssize(seen.bank) == last && seen.tasks == 0;
  };
  for (const int length : {3, 200}) {
    last = length;
    const sim::Verdict verdict = run(1);
    EXPECT_EQ(verdict.violation, std::nullopt);
    EXPECT_TRUE(verdict.coverage.skipped.empty());
  }
  last = 0;
  EXPECT_TRUE(violation(1).starts_with("the final check fails, after 1")) << violation(1);
  at_end_ = nullptr;
  EXPECT_TRUE(
      run(1).coverage.skipped.contains("where timers kept recurring: the later states of Counter"));
  after_fakes_ = [](const CountersView& seen) { return seen.bank.size() < 5; };
  EXPECT_EQ(violation(1), "app: the invariant fails");
}

TEST_F(ApplicationRunTest, ALongTimerFiresWhateverClassesTheApplicationHas) {
  call_once();
  code_->handler = [&](const Event& event, int& count, Outcome& outcome) {
    ++count;
    if (event.cause == Event::Cause::Call) outcome.timers = {{"next", "[]", std::chrono::hours(1)}};
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 2; };
  EXPECT_EQ(violation(1), "");
  code_->described.types.push_back({"Flow", "Flow", {}, "", true});
  EXPECT_EQ(violation(1), "");
}

TEST_F(ApplicationRunTest, ATimeoutDoesNotOvertakeALongChainOfTimers) {
  call_once();
  int last = 100;
  code_->handler = [&](const Event& event, int& count, Outcome& outcome) {
    if (event.arguments == "[1]") throw std::runtime_error("timed out");
    if (event.cause == Event::Cause::Call)
      outcome.timers = {{"next", "[1]", std::chrono::hours(24)}};
    if (++count == last)
      outcome.timers.push_back({"next", "[1]", std::nullopt});
    else
      outcome.timers.push_back({"next", "[]", std::chrono::seconds(30)});
  };
  at_end_ = [&](const CountersView& seen) { return seen.sum == last; };
  for (const int length : {100, 2000}) {
    last = length;
    const sim::Verdict verdict = run(1);
    EXPECT_EQ(verdict.violation, std::nullopt);
    EXPECT_TRUE(verdict.coverage.skipped.empty());
  }
}

TEST_F(ApplicationRunTest, AttemptsAfterTheRunBackOff) {
  call_once();
  code_->handler = [](const Event& event, int& count, Outcome& outcome) {
    if (event.cause == Event::Cause::Call)
      outcome.timers = {{"next", "[]", std::chrono::hours(1)}};
    else if (event.cause == Event::Cause::Timer)
      outcome.tasks = {{"work", "[]", entities::Continuation{"next", "[]"}}};
    else
      ++count;
  };
  std::optional<base::Duration> first;
  code_->timed_body = [&](base::Duration now) {
    if (!first) first = now;
    if (now - *first >= std::chrono::minutes(1)) return calling("", "");
    return entities::AttemptRun{{entities::TaskResult::End::Failed, "too many requests"}};
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 1; };
  EXPECT_EQ(violation(1), "");
}

TEST_F(ApplicationRunTest, WhatFollowsALongTimerMayFailOrNeverEnd) {
  call_once();
  Outcome later;
  code_->body = [](const Attempt&, const std::string&) {
    return entities::AttemptRun{{entities::TaskResult::End::Failed, "down"}};
  };
  code_->handler = [&](const Event& event, int&, Outcome& outcome) {
    if (event.cause != Event::Cause::Call)
      outcome = later;
    else
      outcome.timers = {{"next", "[]", std::chrono::hours(1)}};
  };
  later = {Outcome::End::Failed, "boom"};
  EXPECT_EQ(violation(1), "app: Counter/a next() would be parked: boom");
  later = {.text = "null", .sends = {{{"Counter", "a"}, "next", "[]"}}};
  EXPECT_EQ(violation(1),
            "app: messages or tasks never end: Counter/a -> Counter/a next() comes again in the "
            "same state");
  later = {.text = "null", .tasks = {{"work", "[]"}}};
  EXPECT_EQ(violation(1),
            "app: messages or tasks never end: Counter/a work(), which fails with down, comes "
            "again in the same state");
}

TEST_F(ApplicationRunTest, EndlessMessagesAreAViolationAndALongChainIsNot) {
  call_once();
  int last = 300;
  std::size_t copies = 1;
  code_->handler = [&](const Event& event, int& count, Outcome& outcome) {
    if (++count != last) outcome.sends.assign(copies, {event.entity, "next", "[]"});
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 300; };
  EXPECT_EQ(violation(1), "");
  last = 0;
  for (copies = 1; copies <= 2; ++copies)
    EXPECT_TRUE(violation(1).starts_with(
        "box a: app: messages or tasks never end: Counter/a -> Counter/a next() is still pending"));
}

TEST_F(ApplicationRunTest, ALoopThatATimerEndsIsNoViolation) {
  call_once();
  code_->handler = [](const Event& event, int& count, Outcome& outcome) {
    if (event.cause == Event::Cause::Call)
      outcome.timers = {{"next", "[]", std::chrono::milliseconds(300)}};
    count += event.cause == Event::Cause::Timer ? 1 : 0;
    if (count == 0) outcome.sends = {{event.entity, "next", "[]"}};
  };
  EXPECT_EQ(violation(1), "");
}

TEST_F(ApplicationRunTest, ARefusedCallOfAWorkflowCreatesNoEntityAndItsRetentionIsNotAwaited) {
  call_once();
  code_->handler = [](const Event& event, int& count, Outcome& outcome) {
    if (event.method == "start") outcome.sends = {{{"Counter", "b"}, "next", "[]", "[7]"}};
    if (event.method == "next") outcome = {Outcome::End::Refused, "no"};
    if (event.method != entities::kReplyMethod) return;
    count += event.arguments == R"([{"refusal":"no"},7])" ? 1 : 100;
    outcome.timers = {{entities::kForgetMethod, "[]", std::chrono::hours(24)}};
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 1; };
  const sim::Verdict verdict = run(2);
  EXPECT_EQ(verdict.violation, std::nullopt);
  EXPECT_TRUE(verdict.coverage.warnings.empty());
}

TEST_F(ApplicationRunTest, NoProvisionalDeadlineEndsEarlyWithAFaultyClock) {
  draws_settings_ = true;
  service_ += "\nboxes.b = '127.0.0.1:5102'\nboxes.c = '127.0.0.1:5103'\nagents.app.replicas = 3";
  kind_.calls = [](const WorkloadContext& context) {
    return TerminalWorkload{[random = context.random] {
      return "Counter/" + std::to_string(random(1000)) + "/start []";
    }};
  };
  code_->described.tasks.front().give_up_after = std::chrono::seconds(1);
  code_->body = [](const Attempt&, const std::string&) {
    return entities::AttemptRun{{entities::TaskResult::End::Failed, "down", std::chrono::hours(1)}};
  };
  int forgotten = 0;
  code_->handler = [&](const Event& event, int&, Outcome& outcome) {
    outcome.deletes = event.method == entities::kForgetMethod;
    if (outcome.deletes) return void(++forgotten);
    outcome.tasks = {{"work", "[]"}};
    outcome.timers = {{entities::kForgetMethod, "[]", std::chrono::seconds(2)}};
  };
  EXPECT_EQ(violation(4, "drift,crash"), "");
  EXPECT_GT(forgotten, 0);
  for (const char* state : {"provisional deadline of a task stamped", "task gave up",
                            "time used while a box has a wrong clock"})
    EXPECT_TRUE(reached_.contains(state)) << state;
}

TEST_F(ApplicationRunTest, AWorkflowLearnsThatItsTaskHasGivenUp) {
  call_once();
  code_->described.tasks.front().attempts = 1;
  code_->body = [](const Attempt&, const std::string&) {
    return entities::AttemptRun{{entities::TaskResult::End::Failed, "down"}};
  };
  code_->handler = [](const Event& event, int& count, Outcome& outcome) {
    const entities::Continuation reply{entities::kReplyMethod, "[]"};
    if (event.method == "start") outcome.tasks = {{"work", "[]", reply, reply}};
    count += event.arguments.starts_with(R"([{"gave_up":)") ? 1 : 0;
  };
  at_end_ = [](const CountersView& seen) { return seen.sum == 1; };
  EXPECT_EQ(violation(2), "");
}

TEST_F(ApplicationRunTest, TheDefaultWorkloadSometimesEndsBeforeItRepairsAFailure) {
  code_->handler = [](const Event&, int& count, Outcome&) { ++count; };
  at_end_ = [](const CountersView& seen) { return seen.calls > 2; };
  EXPECT_EQ(violation(2), "");
  EXPECT_EQ(violation(4), "the final check fails");
}

TEST(HandlerCoverageTest, APrivateHelperIsNoGap) {
  const entities::Schema schema{{{"A", "A", {{"_set", "_set"}, {"take", "take"}}}}};
  EXPECT_EQ(entities::HandlerCoverage().gaps(schema),
            std::vector<std::string>{"never ran: A.take"});
}

TEST_F(ApplicationRunTest, AVerdictNamesWhatNeverRanOrAlwaysRefused) {
  code_->handler = [](const Event&, int&, Outcome& outcome) {
    outcome = {Outcome::End::Refused, R"("closed")"};
  };
  const auto covered =
      cluster::decode<entities::HandlerCoverage>(run(1).coverage.handlers.at("app"));
  EXPECT_EQ(covered.value().gaps(code_->schema()),
            (std::vector<std::string>{"never ran: Counter.next, task work",
                                      R"(always refused: Counter.start ("closed"))"}));
}

}  // namespace
}  // namespace ovid::app
