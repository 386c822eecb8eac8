#include "runtime/operator/rollout.hpp"

#include <array>
#include <chrono>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

namespace ovid::app {
namespace {

/// Boxes a, b and c run version 1 of "shop", and box a leads. The release has version 2.
class Rollout : public testing::Test {
 protected:
  using Verdict = RolloutWatch::Verdict;
  static constexpr cluster::GroupId kShop = 2;
  static constexpr AgentCode kOld{1, 11};
  static constexpr AgentCode kNew{2, 22};

  Rollout() {
    grid.layout.grid = 1;
    grid.layout.spec.agents["shop"] = {
        .type = "python:shop", .replicas = 3, .logging = cluster::Logging::Keyed};
    grid.layout.groups[kShop] = {
        .agent = "shop", .boxes = {0, 1, 2}, .slots = {agent::SlotRange{}}};
    grid.layout.spec.boxes = {{"a", 0}, {"b", 1}, {"c", 2}};
    for (const char* box : {"a", "b", "c"}) start(box, kOld);
    lead("a");
    release = {.spec = grid.layout.spec, .code = {{"shop", kNew}}};
  }

  cluster::BoxNumber number(const std::string& box) const { return grid.layout.spec.boxes.at(box); }
  cluster::ReplicaStatus& replica(const std::string& box) {
    return grid.reports.at(number(box)).replicas[kShop];
  }
  void start(const std::string& box, AgentCode code) {
    cluster::Report& report = grid.reports[number(box)];
    report.box = box;
    ++report.stamp.incarnation;
    grid.replies[box] = {};
    replica(box) = {.id = 7, .epoch = 1, .voters = {{0, 7}, {1, 7}, {2, 7}}, .applied = 100};
    replica(box).code = {.version = code.version, .hash = code.hash, .logged = running};
    std::erase_if(problems, [&](const Problem& each) { return each.id.box == box; });
  }
  void kill(const std::string& box) {
    grid.reports.erase(number(box));
    grid.replies.erase(box);
    problems.push_back({{ProblemKind::Unreachable, box}, "box " + box + " is down"});
  }
  void lead(const std::string& box) {
    running = replica(box).code.version;
    for (auto& [each, report] : grid.reports) {
      replica(report.box).leads = report.box == box;
      replica(report.box).code.logged = running;
    }
    replica(box).keyed.emplace();
  }
  void fail(const std::string& method, const std::string& text, bool is_warning = false) {
    problems.push_back({{ProblemKind::Method, {}, "shop", method}, text, {}, is_warning});
  }
  void park(std::uint64_t count) {
    problems = {{{ProblemKind::Parked, {}, "shop"}, "parked", {}, true, count}};
  }

  void fail_tasks(const std::map<std::string, std::uint32_t>& failures) {
    std::vector<entities::Item> tasks;
    for (const auto& [name, count] : failures) {
      tasks.push_back({.method = name});
      tasks.push_back({.method = name, .failures = count, .error = "KeyError"});
    }
    problems = failing_tasks("shop", tasks);
  }

  RolloutPlan plan() const { return plan_rollout(grid, problems, release, applied); }
  std::string steps() const {
    constexpr std::array kNames{"idle",   "backup",  "try",   "start",
                                "revive", "restart", "found", "apply"};
    std::vector<std::string> words;
    for (const RolloutStep& step : plan().steps)
      words.push_back(kNames.at(static_cast<std::size_t>(step.action)) +
                      (step.subject.empty() ? "" : " " + step.subject));
    return fmt::format("{}", fmt::join(words, ", "));
  }

  void begin() { baseline = baseline_of(grid, problems); }
  /// The watch waits for 60 s, and settles for 10 s unless a box is about to stop.
  void watch(std::vector<std::string> restarted, const std::string& stopping = "") {
    watching.emplace(RolloutWatch::Goal{baseline, release.code, std::move(restarted), stopping,
                                        now + std::chrono::seconds(60),
                                        std::chrono::seconds(stopping.empty() ? 10 : 0)});
  }
  Verdict after(int seconds) {
    now += std::chrono::seconds(seconds);
    return watching->review(grid, problems, now);
  }
  Verdict outcome() {
    Verdict verdict = after(0);
    while (verdict == Verdict::Pending) verdict = after(1);
    return verdict;
  }

  Survey grid;
  Problems problems;
  Release release;
  std::optional<config::Configuration> applied;
  Baseline baseline;
  std::optional<RolloutWatch> watching;
  cluster::AgentVersion running = 1;
  base::Time now{};
};

TEST_F(Rollout, BacksUpFirstAndAnnouncesTheSwitch) {
  EXPECT_EQ(steps(), "backup shop, restart a, restart b, restart c");
  EXPECT_TRUE(plan().irreversible.at(0).starts_with("shop switches to version 2"));
  release.code["shop"] = {1, 12};
  EXPECT_FALSE(plan().irreversible.at(0).starts_with("shop switches"));
}

TEST_F(Rollout, ABoxThatIsDownGoesFirstAndNoOtherMayStopMeanwhile) {
  kill("c");
  EXPECT_EQ(steps(), "try shop, revive c, restart a, restart b");
  begin();
  watch({}, "a");
  EXPECT_EQ(outcome(), Verdict::Failed);
  EXPECT_EQ(watching->objections(),
            rpc::Errors{"stopping box a would cost shop its majority, because it lacks c; repair "
                        "that first, or pass --allow-outage to rollout.sh"});
  start("c", kNew);
  watch({"c"}, "a");
  EXPECT_EQ(outcome(), Verdict::Passed);
  grid.reports.at(number("b")).draining = true;
  watch({"c"}, "a");
  EXPECT_EQ(outcome(), Verdict::Failed);
}

TEST_F(Rollout, AnAgentThatDoesNotServeIsRepairedWithoutABackup) {
  kill("b");
  kill("c");
  replica("a").leads = false;
  problems.push_back({{ProblemKind::Outage, {}, "shop", "shop"}, "no leader"});
  EXPECT_EQ(steps(), "revive b, revive c, restart a");
  begin();
  start("b", kNew);
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed);
}

TEST_F(Rollout, TheWayBackBeginsAtTheBadCodeAndASecondRunAtTheOldCode) {
  start("b", kNew);
  EXPECT_EQ(steps(), "backup shop, restart a, restart c, restart b");
  release.code["shop"] = kOld;
  EXPECT_EQ(steps(), "backup shop, restart b, restart a, restart c");
}

TEST_F(Rollout, AfterASwitchTheBoxThatCannotLeadGoesFirstAndLowerVersionsAreRefused) {
  begin();
  start("a", kNew);
  start("b", kNew);
  EXPECT_EQ(describe_rollout(grid, baseline, release.code).back().find("version 3"),
            std::string::npos);
  lead("a");
  EXPECT_NE(describe_rollout(grid, baseline, release.code).back().find("needs version 3"),
            std::string::npos);
  release.code["shop"] = {3, 33};
  EXPECT_EQ(steps(), "backup shop, restart c, restart a, restart b");
  release.code["shop"] = kOld;
  EXPECT_EQ(plan().refusals.size(), 1U);
}

TEST_F(Rollout, AFileIsAppliedLastUnlessTheNewCodeOrTheMajorityNeedsIt) {
  release.spec.file = "changed";
  release.spec.boxes["d"] = 3;
  EXPECT_EQ(steps(), "backup shop, restart a, restart b, restart c, start d, apply");
  release.spec.boxes.erase("c");
  kill("c");
  EXPECT_EQ(steps(), "try shop, start d, apply, restart a, restart b");
  start("c", kOld);
  release.spec.boxes = grid.layout.spec.boxes;
  release.spec.agents["shop"].routes[1] = {{"shop"}};
  EXPECT_EQ(steps(), "backup shop, apply, restart a, restart b, restart c");
  release.spec.agents["other"] = {.type = "kvs"};
  EXPECT_EQ(plan().refusals.size(), 1U);
}

TEST_F(Rollout, AHeldSwitchKeepsTheOldCodeOnOneBox) {
  release.spec.file = "changed";
  release.spec.max_versions["shop"] = 1;
  EXPECT_EQ(steps(), "backup shop, apply, restart a, restart b");
  EXPECT_FALSE(plan().irreversible.at(0).starts_with("shop switches"));
}

TEST_F(Rollout, NeverDeletesDataOrLocksABoxOut) {
  applied.emplace().boxes = {{.name = "a", .host = "a", .keys = {"old"}}};
  release.file.boxes = {{.name = "a", .host = "a", .keys = {"new"}}};
  EXPECT_EQ(plan().refusals.size(), 1U);
  release.file.boxes[0].keys.emplace_back("old");
  EXPECT_EQ(plan().refusals.size(), 0U);
  release.spec.agents["shop"].type = "python:renamed";
  EXPECT_EQ(plan().refusals.size(), 1U);
  release.spec.agents.clear();
  EXPECT_EQ(plan().refusals.size(), 1U);
}

TEST_F(Rollout, WithoutAGridNoSilentBoxMayBeRunning) {
  grid = {};
  grid.replies["a"] = {};
  EXPECT_EQ(steps(), "idle b, idle c, start a, start b, start c, found, apply");
}

TEST_F(Rollout, WaitsUntilTheBoxRunsTheReleaseAndHasCaughtUpAndThenSettles) {
  begin();
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  EXPECT_EQ(watching->objections(),
            rpc::Errors{"box b has other code of shop than this release (version 1 instead of 2)"});
  start("b", kNew);
  replica("b").applied = 50;
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  EXPECT_EQ(after(20), Verdict::Pending);
  replica("b").applied = 100;
  replica("a").applied = 120;  // The clients go on writing.
  EXPECT_EQ(after(1), Verdict::Pending);
  EXPECT_EQ(after(9), Verdict::Pending);
  EXPECT_EQ(after(1), Verdict::Passed);
}

TEST_F(Rollout, AnOldProblemIsToleratedInAnyWordsAndANewWarningIsNot) {
  fail("Order.place", "fails, 2 s ago");
  begin();
  start("b", kNew);
  problems.clear();
  fail("Order.place", "fails while other code is rolled out", true);
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed);
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  fail("Order.pay", "pay fails", true);
  EXPECT_EQ(after(9), Verdict::Failed);
  EXPECT_EQ(watching->objections(), rpc::Errors{"pay fails"});
}

TEST_F(Rollout, TheBaselineExcusesNothingThatKeepsARestartedBoxFromRunningTheRelease) {
  const Problem worker{{ProblemKind::Worker, "b", {}, "task worker of shop"}, "no worker"};
  problems = {worker};
  kill("c");
  begin();
  watch({"c"});
  EXPECT_EQ(outcome(), Verdict::Failed);
  start("b", kNew);
  problems.push_back(worker);
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Failed);
  start("b", kNew);
  replica("b").code.failure = "cannot start";
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Failed);
}

TEST_F(Rollout, ABoxThatExitsWhileItIsWatchedStopsIt) {
  begin();
  start("b", kNew);
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  start("b", kNew);
  EXPECT_EQ(after(1), Verdict::Failed);
}

TEST_F(Rollout, EventsThatTheOldCodeKeepsParkingAreNotNewButThoseOfTheReleaseAre) {
  park(3);
  begin();
  start("b", kNew);
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  park(5);
  EXPECT_EQ(outcome(), Verdict::Passed);
  start("c", kNew);
  watch({"b", "c"});
  EXPECT_EQ(after(0), Verdict::Pending);
  lead("c");
  park(6);  // The old code has parked another one just before the switch.
  EXPECT_EQ(after(1), Verdict::Pending);
  park(7);
  EXPECT_EQ(after(1), Verdict::Failed);
}

TEST_F(Rollout, TheFirstParkedEventIsNew) {
  begin();
  start("b", kNew);
  replica("b").applied = 50;
  park(1);
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Failed);
  EXPECT_EQ(watching->objections(), rpc::Errors{"parked"});
}

TEST_F(Rollout, BadCodeThatTakesTheLeadDoesNotStopTheWayBack) {
  release.code["shop"] = kOld;
  start("b", {1, 99});
  start("c", {1, 99});
  begin();
  start("b", kOld);
  lead("c");
  fail("Order.place", "fails");
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed);
  lead("b");
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Failed);
}

TEST_F(Rollout, ATaskThatBeginsToKeepFailingStopsItAndAnOldOneDoesNot) {
  fail_tasks({{"mail", 2}, {"sign", 1}});
  begin();
  start("b", kNew);
  start("c", kNew);
  lead("b");
  fail_tasks({{"mail", 50}, {"sign", 1}});
  watch({"b", "c"});
  EXPECT_EQ(outcome(), Verdict::Passed);
  watch({"b", "c"});
  fail_tasks({{"mail", 50}, {"sign", 7}});
  EXPECT_EQ(after(0), Verdict::Failed);
  EXPECT_EQ(watching->objections(),
            rpc::Errors{"task sign of shop keeps failing; its error after 7 attempts: KeyError"});
  EXPECT_EQ(watching->witness(), "b");
}

TEST_F(Rollout, WaitsForATaskThatHasFailedAFewTimes) {
  begin();
  start("b", kNew);
  fail_tasks({{"sign", 9}});
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed) << "the old code still leads";
  lead("b");
  fail_tasks({{"sign", 3}});
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  EXPECT_EQ(after(20), Verdict::Pending);
  problems.clear();
  EXPECT_EQ(after(1), Verdict::Passed);
  fail_tasks({{"sign", 3}});
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Failed);
}

TEST_F(Rollout, TheWayBackWaitsForTheTasksThatTheBadCodeHasFailed) {
  release.code["shop"] = kOld;
  start("b", {1, 99});
  start("c", {1, 99});
  begin();
  start("b", kOld);
  lead("c");
  fail_tasks({{"sign", 9}});
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed);
  lead("b");
  watch({"b"});
  EXPECT_EQ(after(0), Verdict::Pending);
  EXPECT_EQ(after(30), Verdict::Pending);
  problems.clear();
  EXPECT_EQ(after(1), Verdict::Passed);
}

TEST_F(Rollout, TasksThatTheBaselineCouldNotListAreNotNew) {
  problems = {unlisted_tasks("shop", "timed out")};
  begin();
  start("b", kNew);
  fail_tasks({{"sign", 9}});
  watch({"b"});
  EXPECT_EQ(outcome(), Verdict::Passed);
}

TEST_F(Rollout, ANewProblemKeepsOnlyHealthyBoxesFromRestarting) {
  begin();
  problems.push_back({{ProblemKind::Box, "b"}, "its gateway cannot listen"});
  EXPECT_EQ(steps(), "try shop, restart b, restart a, restart c");
  watch({}, "a");
  EXPECT_EQ(outcome(), Verdict::Failed);
  watch({}, "b");
  EXPECT_EQ(outcome(), Verdict::Passed);
}

}  // namespace
}  // namespace ovid::app
