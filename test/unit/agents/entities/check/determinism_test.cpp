#include "agents/entities/check/determinism.hpp"

#include <cstdint>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/outcome_checks.hpp"
#include "core/base/cannot_start.hpp"

namespace ovid::entities {
namespace {

/// Never gives the same answer twice.
class CountingEnvironment final : public Environment {
 public:
  base::Duration now() override { return base::Duration(++count_); }
  base::Duration unix_time() override { return now(); }
  std::uint32_t choose(std::uint32_t count) override { return ++count_ % count; }

 private:
  std::uint32_t count_ = 0;
};

TEST(EntityDeterminism, ARepeatedRunGetsTheAnswersOfTheFirst) {
  CountingEnvironment real;
  RecordingEnvironment recording(real);
  EXPECT_FALSE(recording.was_asked());
  const std::uint32_t choice = recording.choose(100);
  const base::Duration now = recording.now();
  EXPECT_TRUE(recording.was_asked());
  recording.detach();
  for (int run = 0; run < 2; ++run, recording.rewind()) {
    EXPECT_EQ(recording.now(), now);
    EXPECT_EQ(recording.choose(100), choice);
  }
}

TEST(EntityDeterminism, ARepeatedRunThatDrawsMoreGetsVaryingChoices) {
  CountingEnvironment real;
  RecordingEnvironment recording(real);
  recording.detach();
  std::set<std::uint32_t> choices;
  for (int draw = 0; draw < 100; ++draw) choices.insert(recording.choose(3));
  EXPECT_EQ(choices, (std::set<std::uint32_t>{0, 1, 2}));
}

TEST(EntityDeterminism, OnlyLogsAndTheTextsOfErrorsMayDiffer) {
  using End = Outcome::End;
  EXPECT_EQ(difference_of({}, {.log = {{}}}), "");
  EXPECT_EQ(difference_of({End::Failed, "at 0x10"}, {End::Failed, "at 0x20"}), "");
  EXPECT_EQ(difference_of({End::Refused, "a"}, {End::Refused, "b"}),
            "the reply refused a, and then refused b");
  EXPECT_EQ(difference_of({.state = "1"}, {.state = "2"}), "the state 1, and then 2");
  EXPECT_NE(difference_of({}, {End::Failed}), "");
  EXPECT_NE(difference_of({}, {.deletes = true}), "");
  EXPECT_EQ(difference_of({}, {.sends = {{}}}), "different sends");
  EXPECT_EQ(difference_of({}, {.timers = {{}}}), "different timers");
  EXPECT_EQ(difference_of({}, {.tasks = {{}}}), "different tasks");
  EXPECT_EQ(difference_of({}, {.cancellations = {{}}}), "different cancellations of tasks");
  EXPECT_EQ(difference_of({.state = R"({"#workflow":1})"}, {.state = R"({"#workflow":2})"}),
            "different journals, signals or results");
}

TEST(EntityDeterminism, TwoAttemptsDifferByTheirResultsAndByWhatTheyDoToFakes) {
  const AttemptRun run{{.text = "1"}, {{"Bank", "pay(0x10)", "null", "7"}}};
  AttemptRun other = run;
  other.calls[0].request = "pay(0x20)";
  EXPECT_EQ(difference_of(run, other), "");
  EXPECT_NE(difference_of(run, other, RequestTexts::Compared), "");
  other.calls[0].state = "8";
  EXPECT_EQ(difference_of(run, other), "Bank.pay(0x10) has left 7 in one run, and 8 in another");
  EXPECT_NE(difference_of(run, {run.result}), "");
  EXPECT_NE(difference_of(run, {{.text = "2"}, run.calls}), "");
}

/// Each run returns a choice of its environment, followed by a global variable.
class CodeWithGlobal final : public Application {
 public:
  const Schema& schema() const override { return schema_; }
  Outcome handle(const Event&, const StoredState*, Environment& environment) override {
    if (!can_start) throw base::CannotStart("the program is gone");
    return {Outcome::End::Refused, next(environment)};
  }
  std::string decoding_error(const EntityId&, const StoredState&) override { return {}; }
  TaskResult fake(const TaskAttempt&, Environment&) override { return {}; }
  AttemptRun run_with_fakes(const TaskAttempt& attempt, const FakeStates&,
                            Environment& environment) override {
    if (attempt.name == "throws") throw std::runtime_error("boom");
    return {.calls = {{"Bank", "pay()", "", next(environment)}}};
  }

  bool can_start = true;
  int global = 0;
  int increment = 0;

 private:
  std::string next(Environment& environment) {
    global += increment;
    return std::to_string(environment.choose(100)) + " " + std::to_string(global);
  }

  Schema schema_;
};

class EntityDeterminismCheck : public testing::Test {
 protected:
  CountingEnvironment real;
  std::vector<std::string> reports;
  std::shared_ptr<CodeWithGlobal> code = std::make_shared<CodeWithGlobal>();
  DeterminismCheck check{code, [this](const Event&, const Outcome& first, const Outcome& second) {
                           reports.push_back(first.text + ", " + second.text);
                         }};
};

TEST_F(EntityDeterminismCheck, AHandlerMayDependOnItsEnvironmentButNotOnAGlobalVariable) {
  EXPECT_EQ(check.handle({}, nullptr, real).text, "1 0");
  EXPECT_TRUE(reports.empty());
  code->increment = 1;
  EXPECT_EQ(check.handle({}, nullptr, real).text, "2 1");
  EXPECT_EQ(reports, std::vector<std::string>{"2 1, 2 2"});
}

TEST_F(EntityDeterminismCheck, ALaterRepetitionShowsAVariableThatHasChangedMeanwhile) {
  RecordingEnvironment answers(real);
  const Outcome first = run_handler(*code, {}, nullptr, answers);
  EXPECT_TRUE(check.confirm({}, nullptr, answers, first));
  code->global = 7;
  EXPECT_FALSE(check.confirm({}, nullptr, answers, first));
  EXPECT_EQ(reports, std::vector<std::string>{"1 0, 1 7"});
}

TEST_F(EntityDeterminismCheck, AWorkerThatNoLongerStartsIsNoDifference) {
  RecordingEnvironment answers(real);
  const Outcome first = run_handler(*code, {}, nullptr, answers);
  code->can_start = false;
  EXPECT_THROW(check.confirm({}, nullptr, answers, first), base::CannotStart);
  EXPECT_TRUE(reports.empty());
}

TEST_F(EntityDeterminismCheck, ABodyThatDiffersOrThrowsHasAMistake) {
  EXPECT_EQ(check.run_with_fakes({}, {}, real).mistake, "");
  EXPECT_EQ(check.run_with_fakes({"id", {}, "throws", "[]"}, {}, real).mistake, "boom");
  code->increment = 1;
  EXPECT_TRUE(check.run_with_fakes({}, {}, real).mistake.starts_with("it is not deterministic"));
}

}  // namespace
}  // namespace ovid::entities
