#include "runtime/workers/supervision/task_worker.hpp"

#include <array>
#include <string>
#include <vector>

#include "simulated_tasks.hpp"
#include <gtest/gtest.h>

#include "core/base/check.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::workers::simulated {
namespace {

using Lines = std::vector<std::string>;

Fate crashes_if(bool is_culprit) {
  return is_culprit ? Fate::Crashes : Fate::Returns;
}

TEST(TaskWorker, ACancellationSaysWhetherTheRelayHasCountedATimeout) {
  Box box;
  Task& late = box.add("t", 1h);
  Task& timely = box.add("t", 1h);
  box.pass(5s);
  box.worker.time_out(late.attempt.id, 1);
  box.cancel(late);
  box.cancel(timely);
  EXPECT_EQ(box.cancelled_after_timeout, Lines{late.attempt.id});
}

TEST(TaskWorker, AFewHealthyTasksAreInterruptedOnce) {
  for (int culprit = 0; culprit < 6; ++culprit) {
    Box box;
    for (int i = 0; i < 6; ++i) box.add("t", i == culprit ? 1s : 8s, crashes_if(i == culprit));
    box.finish();
    EXPECT_EQ(box.worst(&Task::interruptions), 1);
  }
}

TEST(TaskWorker, ACulpritThatHasStartedLastInterruptsAnyNumberOfTasksOnce) {
  Box box;
  for (int i = 0; i < 1000; ++i) box.add("t", 8s);
  box.add("t", 1s, Fate::Crashes);
  box.finish();
  EXPECT_EQ(box.worst(&Task::interruptions), 1);
  EXPECT_LT(box.worst(&Task::returned_at), base::Time(14s));
}

TEST(TaskWorker, NoNumberOfCulpritsInterruptsATaskMoreThanFourTimes) {
  for (const int interval : {1000, 300, 70}) {
    Box box;
    for (int i = 0; i < 1000; ++i)
      box.add("t", i % interval == 17 ? 1s : 8s, crashes_if(i % interval == 17));
    box.finish();
    EXPECT_LE(box.worst(&Task::interruptions), 4) << interval;
  }
}

TEST(TaskWorker, LongTasksDoNotWaitForEachOtherBecauseOfOneCulprit) {
  for (const int culprit : {0, 100, 254}) {
    Box box;
    for (int i = 0; i < 256; ++i) box.add("t", i == culprit ? 1s : 1h, crashes_if(i == culprit));
    box.finish();
    EXPECT_LT(box.worst(&Task::returned_at), base::Time(3700s));
  }
}

TEST(TaskWorker, TheLongTasksOfSeveralDeathsLeaveRoomForEachOther) {
  Box box;
  for (int death = 0; death < 6; ++death) {
    for (int i = 0; i < 7; ++i) box.add("t", 1h);
    box.add("t", 1s, Fate::Crashes);
    box.pass(100s);
  }
  box.finish();
  EXPECT_LT(box.worst(&Task::returned_at), base::Time(4200s));
}

TEST(TaskWorker, TasksThatAllCrashCauseFewStartsAndStarveNoOtherName) {
  Box box;
  for (int i = 0; i < 200; ++i) box.add("broken", 1s, Fate::Crashes);
  std::vector<const Task*> healthy;
  for (int second = 0; second < 100; ++second) {
    box.add("broken", 1s, Fate::Crashes);
    healthy.push_back(&box.add("healthy", 5s));
    box.pass(1s);
  }
  EXPECT_EQ(box.shared_deaths, 3);
  EXPECT_LE(box.group_launches, 200);
  EXPECT_EQ(box.worst(&Task::interruptions), 1);
  for (std::size_t i = 0; i < 88; ++i)
    EXPECT_LE(healthy[i]->returned_at, base::Time(std::chrono::seconds(i + 12))) << i;
}

TEST(TaskWorker, ASuspectKeepsItsProcessWhileAnotherTaskHasItsSlot) {
  Box box;
  box.concurrency = 1;
  const Task& suspect = box.add("t", 20min);
  box.pass(1s);
  box.children.front()->signal();
  box.pass(1ms);
  for (int i = 0; i < 2; ++i) box.add("t", 20min);
  box.pass(10min);
  ASSERT_FALSE(suspect.is_running);
  box.pass(11min);
  EXPECT_TRUE(suspect.is_running);
  EXPECT_EQ(box.group_launches, 1);
}

TEST(TaskWorker, SuspectsThatHangForEverGiveWayToOthers) {
  Box box;
  for (int i = 0; i < 20; ++i) box.add("t", {}, Fate::Hangs, 30s).crashes = 1;
  box.pass(20s);
  ASSERT_EQ(box.processes(false), 16U);
  Task& healthy = box.add("t", 1s);
  healthy.crashes = 1;
  box.finish();
  EXPECT_GT(healthy.returned_at, base::Time(90s));
  EXPECT_LT(healthy.returned_at, base::Time(3min));
}

TEST(TaskWorker, OneWaitingSuspectTakesTheProcessOfOnlyOneThatHangs) {
  Box box;
  for (int i = 0; i < 16; ++i) box.add("t", {}, Fate::Hangs, 30s).crashes = 1;
  box.pass(100s);
  ASSERT_EQ(box.group_launches, 16);
  box.add("t", 1s).crashes = 1;
  box.pass(1s);
  EXPECT_GE(box.processes(false), 15U);
}

TEST(TaskWorker, TheProcessOfASuspectWhoseShardHasMovedEndsAfterTenMinutes) {
  Box box;
  box.pass(1s);
  ASSERT_FALSE(box.worker.start({"moved", {}, "t", "[]", 2, 1h, true}, {}));
  box.pass(9min);
  EXPECT_EQ(box.processes(false), 1U);
  box.pass(2min);
  EXPECT_EQ(box.processes(false), 0U);
}

TEST(TaskWorker, ATaskThatCrashesOnlyAfterItsTimeoutIsParked) {
  Box box;
  box.add("t", 10s, Fate::Crashes, 1s);
  box.finish();
  EXPECT_EQ(box.shared_deaths, 1);
}

TEST(TaskWorker, AWorkerWith64HungAttemptsIsReplacedAndStaysForItsOtherAttempts) {
  Box box;
  const Task& slow = box.add("slow", 10min);
  for (int i = 0; i < 63; ++i) box.add("t", {}, Fate::Hangs, 100s);
  box.pass(110s);
  EXPECT_EQ(box.log, Lines{});
  box.add("t", {}, Fate::Hangs, 1s);
  box.pass(1900ms);
  EXPECT_EQ(box.log, Lines{});
  box.pass(700ms);
  EXPECT_EQ(box.log, Lines{"has 64 attempts that have timed out, and is replaced"});
  EXPECT_EQ(box.processes(true), 2U);
  box.finish();
  EXPECT_EQ(slow.interruptions, 0);
}

TEST(TaskWorker, ABurstOfAttemptsThatEndSoonAfterTheirTimeoutReplacesNoWorker) {
  Box box;
  for (int i = 0; i < 200; ++i) box.add("t", 2900ms, Fate::Throws, 2s);
  box.pass(1min);
  EXPECT_GT(box.tasks.front().timeouts, 10);
  EXPECT_EQ(box.log, Lines{});
}

TEST(TaskWorker, TheThreeOldestWorkersStay) {
  Box box;
  std::vector<const Task*> slow;
  for (std::size_t replaced = 0; replaced < 4; ++replaced) {
    slow.push_back(&box.add("slow", 10min));
    box.pass(1s);
    std::vector<Task*> hanging;
    for (int i = 0; i < 64; ++i) hanging.push_back(&box.add("t", {}, Fate::Hangs, 1s));
    box.pass(1500ms);
    for (Task* each : hanging) box.cancel(*each);
    box.pass(1s);
  }
  box.finish();
  for (std::size_t i = 0; i < 4; ++i) EXPECT_EQ(slow[i]->interruptions, i == 3 ? 1 : 0);
  EXPECT_EQ(box.group_launches, 0);
}

TEST(TaskWorker, ATaskThatBlocksItsWorkerEndsUpBlockingOnlyItself) {
  Box box;
  const Task& healthy = box.add("t", 2s, Fate::Returns, 20s);
  box.add("t", 1s, Fate::Blocks, 10s);
  box.pass(15s);
  EXPECT_EQ(box.log, Lines{});
  box.pass(2s);
  EXPECT_EQ(box.log, Lines{"has not responded for 5 s, and is replaced"});
  const Task& later = box.add("t", 5min);
  box.finish();
  EXPECT_EQ(healthy.timeouts, 1);
  EXPECT_EQ(later.attempt.number, 1U);
}

TEST(TaskWorker, AGroupThatIsReplacedBeforeItsProcessBlocksIsSplit) {
  Box box;
  box.add("t", 200s, Fate::Returns, 210s);
  box.add("t", 190s, Fate::Blocks, 210s);
  for (int i = 0; i < 100; ++i) box.add("t", {}, Fate::Hangs, 2s);
  box.pass(1s);
  box.children.front()->signal();
  box.finish();
  EXPECT_LE(box.worst(&Task::timeouts), 3);
}

TEST(TaskWorker, ACancelledSuspectGetsItsSignalAndReleasesItsProcess) {
  Box box;
  Task& task = box.add("t", 10s);
  box.pass(1s);
  box.children.front()->signal();
  box.pass(2s);
  ASSERT_EQ(box.processes(false), 1U);
  box.cancel(task);
  EXPECT_EQ(task.cancellations, 1);
  box.pass(5s);
  EXPECT_EQ(box.processes(false), 1U);
  box.pass(5s);
  EXPECT_EQ(box.processes(false), 0U);
  EXPECT_EQ(box.worker.deadline(), base::kNever);
}

TEST(TaskWorker, ASuspectWhoseProcessCannotStartWaitsWithAWarningAndLosesNoAttempt) {
  Box box;
  box.pass(1s);
  box.can_launch = false;
  Task& task = box.add("t", 1s);
  task.crashes = 1;
  box.pass(2min);
  EXPECT_EQ(box.worker.warnings(box.now),
            Lines{"for the suspects of a crash cannot be created: no memory"});
  box.can_launch = true;
  box.finish();
  EXPECT_EQ(task.attempt.number, 1U);
  EXPECT_EQ(box.worker.warnings(box.now), Lines{});
}

TEST(TaskWorker, APostponementIsAWarningWhileItRecursAndIsLoggedOnceAMinute) {
  Box box;
  Task& task = box.add("t", 1ms, Fate::IsPostponed);
  box.pass(90s);
  EXPECT_EQ(box.worker.warnings(box.now), Lines{"postpones tasks: no threads"});
  EXPECT_EQ(box.log, Lines(2, "postpones tasks: no threads"));
  box.cancel(task);
  box.pass(13s);
  EXPECT_EQ(box.worker.warnings(box.now), Lines{});
}

TEST(TaskWorker, AStoppedWorkerStartsNoAttempt) {
  Box box;
  box.pass(1s);
  EXPECT_TRUE(box.worker.is_ready());
  box.worker.stop();
  EXPECT_FALSE(box.worker.is_ready());
  EXPECT_FALSE(box.worker.start(box.add("t", 1s).attempt, {}));
}

/// Adds tasks and faults for a minute. After that, all tasks that can end must end, although the
/// others still hang. Once those are cancelled, no process may be left for them.
void simulate(std::uint64_t seed) {
  constexpr std::array kBugs{Fate::Crashes, Fate::KillsItself, Fate::Hangs, Fate::Blocks};
  constexpr std::array<base::Duration, 4> kTimes{10ms, 1s, 8s, 90s};
  sim::SeededRandom random(seed);
  const base::CheckTrap trap;
  Box box;
  box.start_time = random.between(1ms, random.chance(1, 4) ? 5s : 500ms);
  if (random.chance(1, 3)) box.concurrency = 1 + random.below(30);
  const std::uint64_t bug_odds = std::uint64_t{2} << random.below(6);
  const std::uint64_t fault_odds = std::uint64_t{3} << random.below(5);
  const std::uint64_t names = 1 + random.below(6);
  while (box.now < base::Time(1min)) {
    for (std::uint64_t left = random.below(random.chance(1, 20) ? 80 : 3); left > 0; --left) {
      Fate fate = random.chance(1, 5) ? Fate::ThrowsOnce : Fate::Returns;
      if (random.chance(1, bug_odds)) fate = kBugs.at(random.below(kBugs.size()));
      const base::Duration takes = random.between(1ms, kTimes.at(random.below(kTimes.size())));
      const bool is_late = fate == Fate::Crashes && takes < 8s && random.chance(1, 3);
      box.add(std::to_string(random.below(names)), takes, fate, is_late ? takes / 2 : takes + 5s);
    }
    if (!box.children.empty() && random.chance(1, fault_odds))
      box.children[random.below(box.children.size())]->signal();
    if (!box.tasks.empty() && random.chance(1, fault_odds))
      box.cancel(box.tasks[random.below(box.tasks.size())]);
    box.can_start = !random.chance(1, fault_odds);
    box.can_launch = !random.chance(1, fault_odds);
    box.pass(random.between(1ms, 4s));
  }
  box.can_start = box.can_launch = true;
  box.finish();
  for (Task& task : box.tasks) box.cancel(task);
  box.pass(5min);
  require(box.processes(false) == 0, "a process ends once its suspects have finished");
  require(box.processes(true) == 1, "an old worker ends once its attempts have");
}

TEST(TaskWorker, KeepsItsPromisesUnderRandomTasksAndFaults) {
  // With --gtest_repeat, each repetition has further seeds.
  static std::uint64_t seed = 0;
  for (const std::uint64_t last = seed + 100; seed < last; ++seed)
    EXPECT_NO_THROW(simulate(seed)) << "seed " << seed;
}

}  // namespace
}  // namespace ovid::workers::simulated
