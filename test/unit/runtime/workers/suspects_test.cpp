#include "runtime/workers/supervision/suspects.hpp"

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

entities::TaskAttempt suspected_attempt(const std::string& id, bool has_crashed = false) {
  return {id, {}, "t", "[]", 1, std::chrono::hours(5), has_crashed};
}

/// Returns the sizes of the groups into which a loss splits so many tasks, oldest first.
std::vector<int> sizes_after(Suspects::Loss loss, int count) {
  for (int i = 0; i < count; ++i) loss.running.push_back({std::to_string(i), "t"});
  Suspects suspects;
  suspects.split(loss, {});
  std::map<Suspects::Group, int> members;
  for (const Suspects::Task& task : loss.running)
    ++members[suspects.group_of(suspected_attempt(task.id), {})];
  std::vector<int> sizes;
  for (const auto& [group, size] : members) sizes.push_back(size);
  return sizes;
}

TEST(Suspects, ADeathSplitsAGroupIntoFiveParts) {
  EXPECT_EQ(sizes_after({.group = 99, .processes = 16}, 12), (std::vector{3, 2, 3, 2, 2}));
  EXPECT_EQ(sizes_after({.group = 99}, 3), (std::vector{1, 1, 1}));
}

TEST(Suspects, TheSharedWorkersLatestTaskRunsAloneAndTheOthersLeaveRoom) {
  EXPECT_EQ(sizes_after({.processes = 0}, 11), (std::vector{1, 2, 2, 2, 2, 2}));
  EXPECT_EQ(sizes_after({.processes = 12}, 11), (std::vector{1, 5, 5}));
  EXPECT_EQ(sizes_after({.processes = 16}, 11), (std::vector{1, 10}));
}

TEST(Suspects, NamesTakeTurnsAndEachServesItsOldestGroup) {
  Suspects suspects;
  for (const Suspects::Group group : {3U, 1U, 2U}) suspects.enqueue(group, "a");
  for (const Suspects::Group group : {9U, 2U}) suspects.enqueue(group, "b");
  std::vector<Suspects::Group> order;
  while (suspects.has_queue()) order.push_back(suspects.dequeue());
  EXPECT_EQ(order, (std::vector<Suspects::Group>{1, 2, 3, 9}));
  suspects.enqueue(20, "b");
  suspects.enqueue(21, "a");
  EXPECT_EQ(suspects.dequeue(), 21U);
}

TEST(Suspects, OnlyAProcessOfAGroupThatHasRunOneTaskBlamesIt) {
  Suspects suspects;
  EXPECT_FALSE(suspects.blame({Suspects::kShared, {{"a", "t"}}, true}, {}));
  const Suspects::Group group = suspects.group_of(suspected_attempt("a"), {});
  EXPECT_FALSE(suspects.blame({group, {{"a", "t"}}, false}, {}));
  EXPECT_FALSE(suspects.blame({group, {}, true}, {}));
  EXPECT_TRUE(suspects.blame({group, {{"a", "t"}, {"a", "t"}}, true}, {}));
}

TEST(Suspects, ASignalCountsOnlyIfItRecurs) {
  Suspects suspects;
  const Suspects::Loss kill{
      suspects.group_of(suspected_attempt("a", true), {}), {{"a", "t"}}, true, true};
  EXPECT_NE(kill.group, Suspects::kShared);
  EXPECT_FALSE(suspects.blame(kill, {}));
  EXPECT_TRUE(suspects.blame(kill, {}));
  EXPECT_TRUE(suspects.blame(kill, {}));
}

TEST(Suspects, ASuspectIsForgottenOnceItIsClearedOrNoLongerOffered) {
  Suspects suspects;
  suspects.split({Suspects::kShared, {{"cleared", "t"}, {"lost", "t"}, {"running", "t"}}}, {});
  const Suspects::Group group = suspects.group_of(suspected_attempt("running"), {});
  suspects.clear("cleared");
  EXPECT_EQ(suspects.group_of(suspected_attempt("cleared"), {}), Suspects::kShared);
  const base::Time later(std::chrono::hours(4));
  suspects.expire(later);
  EXPECT_EQ(suspects.group_of(suspected_attempt("lost"), later), Suspects::kShared);
  EXPECT_EQ(suspects.group_of(suspected_attempt("running"), later), group);
}

TEST(Suspects, ANameReturnsToTheSharedWorkerAfterAMinuteWithoutADeath) {
  Suspects suspects;
  for (const char* id : {"a", "b", "c"}) suspects.blame({Suspects::kShared, {{id, "t"}}}, {});
  const auto group_after = [&](int seconds) {
    return suspects.group_of(suspected_attempt("new"), base::Time(std::chrono::seconds(seconds)));
  };
  EXPECT_EQ(group_after(0), Suspects::kShared);
  suspects.blame({suspects.group_of(suspected_attempt("a"), {}), {{"a", "t"}}, true}, {});
  EXPECT_NE(group_after(59), Suspects::kShared);
  EXPECT_EQ(group_after(60), Suspects::kShared);
}

TEST(Suspects, TheNewTasksOfAnIsolatedNameQueueBehindItsSuspectsAfterEachDeath) {
  Suspects suspects;
  const auto group_of = [&](const char* id) {
    return suspects.group_of(suspected_attempt(id), {});
  };
  for (const char* id : {"a", "b", "c"}) suspects.blame({Suspects::kShared, {{id, "t"}}}, {});
  suspects.blame({group_of("a"), {{"a", "t"}}}, {});
  const Suspects::Group own = group_of("new");
  suspects.blame({group_of("b"), {{"b", "t"}}}, {});
  EXPECT_EQ(group_of("new"), own);
  suspects.blame({own, {{"d", "t"}}}, {});
  EXPECT_GT(group_of("new"), group_of("b"));
}

}  // namespace
}  // namespace ovid::workers
