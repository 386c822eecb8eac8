#include "runtime/workers/supervision/handler_worker.hpp"

#include <chrono>
#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

using namespace std::chrono_literals;
using Cause = Lifecycle::Cause;

/// Does only what its test tells it to.
class PuppetProcess final : public HandlerProcess {
 public:
  PuppetProcess(base::Time now, bool pipelines) : Process(now, 10s), pipelines_(pipelines) {}

  bool is_pipelined() const override { return pipelines_; }
  void handle(const entities::HandlerInput& input, OnFinished on_finished) override {
    requests.emplace_back(input.event.entity.key, std::move(on_finished));
  }
  void kill(Lifecycle::Ending reason) override { state().kill(std::move(reason)); }
  void work(base::Time /*now*/) override {
    if (lifecycle().is_killed()) state().exit({});
  }
  base::Time deadline() const override { return base::kNever; }
  bool wait(base::Duration /*timeout*/) override { return false; }

  /// Answers the first request with the key of its entity.
  void reply() {
    const auto [key, on_finished] = requests.front();
    requests.pop_front();
    on_finished({{.text = key}});
  }
  using Process::state;

  std::deque<std::pair<std::string, OnFinished>> requests;

 private:
  const bool pipelines_;
};

class HandlerWorkerTest : public testing::Test {
 protected:
  HandlerWorker::RunId start(const std::string& key, const std::string& method = "act") {
    return worker.start({{entities::Event::Cause::Call, {"Box", key}, method, "[]"}, {}, {}}, 2s);
  }
  std::string take(HandlerWorker::RunId id) {
    const HandlerWorker::Progress progress = worker.take(id);
    if (const auto* finished = std::get_if<entities::Finished>(&progress))
      return finished->outcome.text;
    if (const auto* suspended = std::get_if<entities::Suspended>(&progress)) return suspended->why;
    if (std::holds_alternative<entities::Pending>(progress)) return "pending";
    return std::holds_alternative<entities::Expired>(progress) ? "expired" : "unavailable";
  }
  void pass(base::Duration duration) {
    for (const base::Time end = now + duration; now < end;) worker.work(now += 100ms);
  }
  /// Lets the next process start.
  void greet() {
    const int earlier = launches;
    while (launches == earlier) pass(100ms);
    process->state().greet();
    worker.work(now);
  }
  void die(Cause cause) {
    process->state().exit({cause, "has died"});
    worker.work(now);
  }
  /// Lets a handler of this Box hang, and the next process start.
  void hang(const std::string& key = "a") {
    const auto id = start(key);
    pass(2100ms);
    ASSERT_TRUE(take(id).starts_with("it has exceeded the deadline of 2 s"));
    greet();
  }

  base::Time now{1h};
  bool pipelines = true;
  bool can_launch = true;
  int launches = 0;
  PuppetProcess* process = nullptr;
  HandlerWorker worker{{.now = [this] { return now; },
                        .launch =
                            [this](base::Time at) {
                              if (!can_launch) throw std::runtime_error("no memory");
                              auto made = std::make_unique<PuppetProcess>(at, pipelines);
                              ++launches;
                              process = made.get();
                              return made;
                            },
                        .log = [](base::Severity, std::string_view) {},
                        .explain_obstacle = [](const Restarts& own) { return own.obstacle(); }}};
};

TEST_F(HandlerWorkerTest, AWorkerGetsSeveralRequestsAtOnceOnlyIfItSaysSo) {
  pipelines = false;
  greet();
  EXPECT_EQ(worker.runs_ahead_max(), 0U);
  const auto first = start("a");
  start("b");
  EXPECT_EQ(take(first), "pending");
  EXPECT_EQ(process->requests.size(), 1U);
  pipelines = true;
  die(Cause::Interruption);
  greet();
  EXPECT_EQ(process->requests.size(), 2U);
  EXPECT_GT(worker.runs_ahead_max(), 1U);
}

TEST_F(HandlerWorkerTest, SlowHandlersAreNotStartedAhead) {
  greet();
  for (int i = 0; i < 10; ++i) {
    take(start("a"));
    now += 10ms;
    EXPECT_TRUE(worker.is_late());
    process->reply();
  }
  EXPECT_EQ(worker.runs_ahead_max(), 0U);
}

TEST_F(HandlerWorkerTest, OnlyTheRequestThatKeepsCrashingFails) {
  const auto before = start("a");
  const auto culprit = start("b");
  const auto after = start("c");
  greet();
  process->reply();
  EXPECT_EQ(take(before), "a");
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(take(culprit), "pending");
    die(Cause::Crash);
    greet();
  }
  EXPECT_EQ(take(culprit), "it has ended its process 3 times; the last one has died");
  die(Cause::Crash);
  greet();
  process->reply();
  EXPECT_EQ(take(after), "c");
  const auto again = start("b");
  EXPECT_EQ(take(again), "pending");
}

TEST_F(HandlerWorkerTest, SignalsFromOutsideFailARequestOnlyIfTheyGoOn) {
  const auto id = start("a");
  for (int i = 0; i < 20; ++i) {
    greet();
    EXPECT_EQ(take(id), "pending");
    die(Cause::Interruption);
  }
  EXPECT_TRUE(take(id).starts_with("it has ended its process 20 times"));
}

TEST_F(HandlerWorkerTest, EachRequestHasTheWholeDeadlineEvenIfTheMachineStandsStill) {
  greet();
  start("a");
  const auto second = start("b");
  pass(1900ms);
  process->reply();
  pass(1s);
  worker.work(now += 60s);
  pass(900ms);
  EXPECT_EQ(take(second), "pending");
  pass(100ms);
  EXPECT_TRUE(take(second).starts_with("it has exceeded the deadline"));
}

TEST_F(HandlerWorkerTest, AfterAHangOnlyThatMethodOfThatEntityFailsAtOnce) {
  greet();
  worker.abandon(start("x"));
  const auto hung = start("a");
  const auto queued = start("a");
  const auto others = {start("b"), start("a", "other")};
  pass(100ms);
  worker.abandon(hung);
  pass(2s);
  const std::string refusal = "it has exceeded its deadline on this entity, and is not run again";
  EXPECT_TRUE(take(queued).starts_with(refusal));
  EXPECT_EQ(take(start("a")), refusal + " for 6 s");
  greet();
  ASSERT_EQ(process->requests.size(), 2U);
  for (const auto id : others) {
    process->reply();
    EXPECT_EQ(take(id).size(), 1U);
  }
}

TEST_F(HandlerWorkerTest, TheBreakerOpensForAGrowingPeriodUntilTheHandlerEnds) {
  greet();
  for (const base::Duration period : {6s, 12s, 24s}) {
    hang();
    pass(period - 2s);
    EXPECT_NE(take(start("a")), "pending");
    pass(2s);
  }
  const auto id = start("a");
  EXPECT_EQ(take(id), "pending");
  process->reply();
  EXPECT_EQ(take(id), "a");
  hang();
  pass(6s);
  hang();
  worker.reset_breakers();
  EXPECT_EQ(take(start("a")), "pending");
}

TEST_F(HandlerWorkerTest, AMethodThatHangsForManyEntitiesTakesAtMostAFifthOfTheTime) {
  greet();
  const base::Time began = now;
  int hangs = 0;
  for (int key = 0; now < began + 10min; ++key) {
    const bool is_run = take(start(std::to_string(key))) == "pending";
    pass(is_run ? 2100ms : 500ms);
    hangs += is_run ? 1 : 0;
    if (is_run) greet();
    const auto other = start("a", "other");
    ASSERT_EQ(take(other), "pending");
    process->reply();
    ASSERT_EQ(take(other), "a");
  }
  EXPECT_LE(hangs * 2s, 2min);
  EXPECT_GE(hangs, 30) << "the method is tried again by itself";
}

TEST_F(HandlerWorkerTest, AHangIsReportedWithoutAGapUntilItEnds) {
  greet();
  hang("a");
  hang("b");
  EXPECT_TRUE(worker.hanging_methods().empty());
  hang("c");
  for (int key = 0; key < 600; ++key) {
    ASSERT_EQ(worker.hanging_methods().size(), 1U) << key;
    start(std::to_string(key));
    const int earlier = launches;
    pass(100ms);
    if (launches != earlier) process->state().greet();
  }
  pass(20s);
  EXPECT_TRUE(worker.hanging_methods().empty());
}

TEST_F(HandlerWorkerTest, AResetEndsTheReportOfAHang) {
  greet();
  for (const char* key : {"a", "b", "c"}) hang(key);
  EXPECT_EQ(worker.hanging_methods().at(0).second, "act");
  worker.reset_breakers();
  EXPECT_TRUE(worker.hanging_methods().empty());
}

TEST_F(HandlerWorkerTest, AProgramThatCannotStartFailsNoHandler) {
  can_launch = false;
  const auto waiting = start("a");
  const auto overlooked = start("b");
  pass(100ms);
  EXPECT_TRUE(worker.is_unavailable());
  EXPECT_EQ(take(waiting), "unavailable");
  EXPECT_EQ(take(start("c")), "unavailable");
  can_launch = true;
  greet();
  EXPECT_FALSE(worker.is_unavailable());
  EXPECT_EQ(take(overlooked), "expired");
}

TEST_F(HandlerWorkerTest, AFirstProcessThatIsKilledIsReplaced) {
  const auto id = start("a");
  pass(100ms);
  die(Cause::Interruption);
  EXPECT_FALSE(worker.is_unavailable());
  greet();
  process->reply();
  EXPECT_EQ(take(id), "a");
}

TEST_F(HandlerWorkerTest, AProgramThatDiesAfterEachGreetingIsNotRestartedForEver) {
  const auto id = start("a");
  for (int i = 0; i < 3; ++i) {
    pass(100ms);
    process->state().greet();
    die(Cause::Crash);
  }
  EXPECT_TRUE(take(id).starts_with("it has ended its process 3 times"));
}

TEST_F(HandlerWorkerTest, NothingIsStartedAheadBehindALateHandler) {
  greet();
  EXPECT_EQ(take(start("a")), "pending");
  EXPECT_GT(worker.runs_ahead_max(), 0U);
  pass(100ms);
  EXPECT_EQ(worker.runs_ahead_max(), 0U);
}

TEST_F(HandlerWorkerTest, AnOldEndIsNotUsed) {
  const auto id = start("a");
  greet();
  process->reply();
  pass(6s);
  EXPECT_EQ(take(id), "expired");
}

}  // namespace
}  // namespace ovid::workers
