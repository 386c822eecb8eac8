#include "runtime/workers/supervision/suspects.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

/// Plays a box's workers and its relay, in steps of one second.
class SuspectsBox {
 public:
  struct Job {
    entities::TaskAttempt attempt;
    int seconds;  // until it returns or ends its process
    bool is_culprit;
    int interruptions = 0;
    int crashes = 0;
    int returned_at = 0;
  };

  Job& add(const std::string& name, int seconds, bool is_culprit = false) {
    jobs.push_back({{std::to_string(jobs.size()), {}, name, "[]", 1, std::chrono::hours(2)},
                    seconds,
                    is_culprit});
    return *waiting_.emplace_back(&jobs.back());
  }
  void step() {
    std::erase_if(waiting_, [this](Job* job) { return start(*job); });
    ++second;
    for (auto each = processes_.begin(); each != processes_.end();)
      each = survives(each->first, each->second) ? std::next(each) : processes_.erase(each);
  }
  void finish() {
    while ((!waiting_.empty() || !processes_.empty()) && second < 20'000) step();
  }
  /// Returns the highest value among the healthy tasks.
  int worst(int Job::*member) const {
    int most = 0;
    for (const Job& job : jobs) most = job.is_culprit ? most : std::max(most, job.*member);
    return most;
  }
  bool has_found_exactly_the_culprits() const {
    return std::ranges::all_of(jobs, [](const Job& job) {
      return job.is_culprit ? job.crashes == 3 : job.crashes == 0 && job.returned_at > 0;
    });
  }

  std::deque<Job> jobs;
  int second = 0;
  int launches = 0;
  int shared_deaths = 0;
  std::size_t most_processes = 0;

 private:
  struct Running {
    base::Time started;
    std::vector<std::pair<Job*, int>> attempts{};  // with the second at which each ends
    std::set<std::string> ids{};
    int next_end = 0;
  };

  base::Time now() const { return base::Time(std::chrono::seconds(second)); }
  std::vector<base::Time> starts() const {
    std::vector<base::Time> times;
    for (const auto& [group, process] : processes_)
      if (group != Suspects::kShared) times.push_back(process.started);
    return times;
  }
  bool start(Job& job) {
    const Suspects::Group group = suspects_.group_of(job.attempt, now());
    if (group != Suspects::kShared && !processes_.contains(group)) {
      if (!suspects_.admit(job.attempt.name, starts(), now())) return false;
      ++launches;
      most_processes = std::max(most_processes, starts().size() + 1);
    }
    Running& process = processes_.try_emplace(group, Running{now()}).first->second;
    process.attempts.emplace_back(&job, second + job.seconds);
    process.ids.insert(job.attempt.id);
    process.next_end = 0;
    return true;
  }
  bool survives(Suspects::Group group, Running& process) {
    if (second < process.next_end) return true;
    bool dies = false;
    process.next_end = second + 3600;
    std::erase_if(process.attempts, [&](const std::pair<Job*, int>& each) {
      Job& job = *each.first;
      if (second < each.second) process.next_end = std::min(process.next_end, each.second);
      dies |= second >= each.second && job.is_culprit;
      if (second < each.second || job.is_culprit) return false;
      job.returned_at = second;
      suspects_.clear(job.attempt.id);
      return true;
    });
    if (dies) bury(group, process);
    return !dies && !process.attempts.empty();
  }
  void bury(Suspects::Group group, const Running& process) {
    const bool is_shared = group == Suspects::kShared;
    Suspects::Loss death{
        group, {}, process.ids.size() == 1, false, starts().size() - (is_shared ? 0 : 1)};
    for (const auto& [job, end] : process.attempts)
      death.running.push_back({job->attempt.id, job->attempt.name});
    shared_deaths += is_shared ? 1 : 0;
    const bool is_crash = suspects_.blame(death, now());
    for (const auto& [job, end] : process.attempts) {
      ++(is_crash ? job->crashes : job->interruptions);
      job->attempt.has_crashed = job->crashes > 0;
      if (job->crashes < 3) waiting_.push_back(job);
    }
  }

  Suspects suspects_;
  std::vector<Job*> waiting_;
  std::map<Suspects::Group, Running> processes_;
};

TEST(Suspects, AFewHealthyTasksAreInterruptedOnce) {
  for (int culprit = 0; culprit < 9; ++culprit) {
    SuspectsBox box;
    for (int i = 0; i < 9; ++i) box.add("t", i == culprit ? 1 : 8, i == culprit);
    box.finish();
    EXPECT_TRUE(box.has_found_exactly_the_culprits());
    EXPECT_EQ(box.worst(&SuspectsBox::Job::interruptions), 1);
  }
}

TEST(Suspects, ACulpritThatHasStartedLastInterruptsAnyNumberOfTasksOnce) {
  SuspectsBox box;
  for (int i = 0; i < 1000; ++i) box.add("t", 8);
  box.add("t", 1, true);
  box.finish();
  EXPECT_TRUE(box.has_found_exactly_the_culprits());
  EXPECT_EQ(box.worst(&SuspectsBox::Job::interruptions), 1);
  EXPECT_EQ(box.worst(&SuspectsBox::Job::returned_at), 9);
}

TEST(Suspects, NoNumberOfCulpritsInterruptsATaskMoreThanFourTimes) {
  for (const int interval : {1000, 300, 70}) {
    SuspectsBox box;
    for (int i = 0; i < 1000; ++i) box.add("t", i % interval == 17 ? 1 : 8, i % interval == 17);
    box.finish();
    EXPECT_TRUE(box.has_found_exactly_the_culprits()) << interval;
    EXPECT_LE(box.worst(&SuspectsBox::Job::interruptions), 4) << interval;
    EXPECT_EQ(box.most_processes, Suspects::kYoungProcessesMax) << interval;
  }
}

TEST(Suspects, LongTasksDoNotWaitForEachOtherBecauseOfOneCulprit) {
  for (const int culprit : {0, 100, 254}) {
    SuspectsBox box;
    for (int i = 0; i < 256; ++i) box.add("t", i == culprit ? 1 : 3600, i == culprit);
    box.finish();
    EXPECT_TRUE(box.has_found_exactly_the_culprits());
    EXPECT_LT(box.worst(&SuspectsBox::Job::returned_at), 3700);
    EXPECT_LE(box.most_processes, Suspects::kProcessesMax);
  }
}

TEST(Suspects, TheLongTasksOfSeveralDeathsLeaveRoomForEachOther) {
  SuspectsBox box;
  for (int death = 0; death < 6; ++death) {
    for (int i = 0; i < 7; ++i) box.add("t", 3600);
    box.add("t", 1, true);
    while (box.second < 100 * (death + 1)) box.step();
  }
  box.finish();
  EXPECT_TRUE(box.has_found_exactly_the_culprits());
  EXPECT_LT(box.worst(&SuspectsBox::Job::returned_at), 4200);
}

TEST(Suspects, TasksThatAllCrashCauseFewStartsAndStarveNoOtherName) {
  SuspectsBox box;
  for (int i = 0; i < 200; ++i) box.add("broken", 1, true);
  while (box.second < 100) {
    box.add("broken", 1, true);
    box.add("healthy", 5);
    box.step();
  }
  EXPECT_EQ(box.shared_deaths, 3);
  EXPECT_LE(box.launches, 16 + 2 * box.second);
  EXPECT_EQ(box.worst(&SuspectsBox::Job::interruptions), 1);
  for (std::size_t i = 0; i < 90; ++i) {
    const int returned_at = box.jobs[201 + 2 * i].returned_at;
    EXPECT_TRUE(returned_at > 0 && returned_at <= static_cast<int>(i) + 12) << i;
  }
}

entities::TaskAttempt suspected_attempt(const std::string& id, bool has_crashed = false) {
  return {id, {}, "t", "[]", 1, std::chrono::hours(5), has_crashed};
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
  EXPECT_EQ(suspects.size(), 1U);
  EXPECT_EQ(suspects.group_of(suspected_attempt("running"), later), group);
}

TEST(Suspects, AnIdleProcessWaitsOnlyForItsOwnSuspects) {
  Suspects suspects;
  const Suspects::Group group = suspects.group_of(suspected_attempt("a", true), {});
  const auto keeps = [&](int seconds) {
    return suspects.keeps_idle(group, std::chrono::seconds(seconds), {});
  };
  EXPECT_TRUE(keeps(599));
  EXPECT_FALSE(keeps(600));
  EXPECT_FALSE(suspects.admit("t", std::vector<base::Time>(Suspects::kProcessesMax), {}));
  EXPECT_TRUE(keeps(59));
  EXPECT_FALSE(keeps(60));
  suspects.clear("a");
  EXPECT_TRUE(keeps(0));
  EXPECT_FALSE(keeps(1));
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

}  // namespace
}  // namespace ovid::workers
