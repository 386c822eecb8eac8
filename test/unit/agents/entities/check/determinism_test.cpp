#include "agents/entities/check/determinism.hpp"

#include <cstdint>
#include <set>

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace ovid::entities
