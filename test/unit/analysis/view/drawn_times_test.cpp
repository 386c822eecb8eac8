#include "analysis/view/drawn_times.hpp"

#include "story.hpp"
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace ovid::view {
namespace {

using namespace std::chrono_literals;
using test::Story;

constexpr int kNodes = 4;

/// Everybody talks to everybody.
Story talk() {
  Story story(kNodes);
  for (int node = 0; node < kNodes; ++node) story.start(node, 0ms);
  for (int a = 0; a < kNodes; ++a)
    for (int b = a + 1; b < kNodes; ++b) story.meet(a, b, 1ms);
  for (int i = 0; i < 20; ++i) story.broadcast(i % kNodes, 10ms + i * 5ms, "x", 200us);
  return story;
}

/// Whether no event is drawn before one of its causes, nor before the event before it.
bool is_in_order(const Run& run, const DrawnTimes& drawn) {
  for (const auto& [cause, effect] : causes_of(run).all)
    if (drawn.at[cause] > drawn.at[effect]) return false;
  EventNumber first = 0;
  for (const Process& process : run.processes) {
    const auto begin = drawn.at.begin() + first;
    first += static_cast<EventNumber>(process.events.size());
    if (!std::is_sorted(begin, drawn.at.begin() + first)) return false;
  }
  return drawn.order.size() == drawn.at.size();
}

DrawnTimes drawn(const Run& run) {
  return drawn_times(run, causes_of(run));
}

TEST(DrawnTimes, ClocksThatAgreeAreNotShifted) {
  const DrawnTimes times = drawn(talk().run());
  for (const auto& [node, shift] : times.shifts) EXPECT_EQ(shift, 0ns) << node.value;
  EXPECT_EQ(times.delayed, 0U);
}

TEST(DrawnTimes, AClockThatIsFastIsShiftedAloneAndByNoMoreThanNeeded) {
  Story story = talk();
  story.skew(2, 7s);
  const view::Run run = story.run();
  const DrawnTimes times = drawn(run);
  EXPECT_TRUE(is_in_order(run, times));
  EXPECT_EQ(times.shifts.at({0}), 0ns);
  EXPECT_EQ(times.shifts.at({2}), -7s + 200us) << "the fastest message to another node";
  EXPECT_EQ(times.delayed, 0U);
}

TEST(DrawnTimes, AFastAndASlowClockAreShiftedAndTheOthersAreNot) {
  Story story = talk();
  story.skew(0, 7s);
  story.skew(3, -2s);
  const view::Run run = story.run();
  const DrawnTimes times = drawn(run);
  EXPECT_TRUE(is_in_order(run, times));
  EXPECT_LT(times.shifts.at({0}), -6s);
  EXPECT_EQ(times.shifts.at({1}), 0ns);
  EXPECT_EQ(times.shifts.at({2}), 0ns);
  EXPECT_GT(times.shifts.at({3}), 1s);
  EXPECT_EQ(times.delayed, 0U);
}

TEST(DrawnTimes, AClockThatWasSetDuringTheRunDoesNoHarm) {
  view::Run run = talk().run();
  auto& events = run.processes[1].events;
  for (std::size_t i = events.size() / 2; i < events.size(); ++i) events[i].stamp.wall -= 1h;
  EXPECT_EQ(drawn(run).shifts.at({1}), 0ns);
}

TEST(DrawnTimes, WhereNoShiftIsEnoughEventsAreDelayed) {
  view::Run run = talk().run();
  auto& events = run.processes[1].events;
  for (Told& each : events) each.stamp.at += (each.stamp.at - base::Time()) / 10;  // a fast clock
  const DrawnTimes times = drawn(run);
  EXPECT_TRUE(is_in_order(run, times));
  EXPECT_GT(times.delayed, 0U);
  EXPECT_GT(times.delay_max, 0ns);
}

RC_GTEST_PROP(DrawnTimes, NothingIsReceivedBeforeItIsSentWhateverTheClocksSay, ()) {
  Story story = talk();
  for (int node = 0; node < kNodes; ++node)
    story.skew(node, std::chrono::milliseconds(*rc::gen::inRange(-100000, 100000)));
  const view::Run run = story.run();
  RC_ASSERT(is_in_order(run, drawn(run)));
}

TEST(DrawnTimes, EventsThatCauseEachOtherAreDrawnAllTheSame) {
  view::Run run = talk().run();
  for (Process& each : run.processes) std::reverse(each.events.begin(), each.events.end());
  const DrawnTimes times = drawn(run);
  EXPECT_EQ(times.order.size(), times.at.size());
}

TEST(DrawnTimes, ACrashIsDrawnWhenItIsNoticed) {
  Story story = talk();
  story.crash(3, 900ms);
  const view::Run run = story.run();
  const DrawnTimes times = drawn(run);
  const std::size_t last = times.at.size() - 1;  // node 3 is the last one
  ASSERT_TRUE(std::holds_alternative<Crashed>(run.processes[3].events.back().what));
  EXPECT_EQ(times.at[last], observe::WallTime() + 901ms);
}

}  // namespace
}  // namespace ovid::view
