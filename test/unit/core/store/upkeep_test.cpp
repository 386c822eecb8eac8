// GroupCommit fits the removals of segments and the syncs of the mark between its commits. A crash
// at any step of these plans loses nothing that was durable.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>

#include "core/store/group_commit.hpp"

namespace ovid::store_test {
namespace {

using namespace std::chrono_literals;

/// A driver that describes the work which it carries out, and can stop after any step.
struct UpkeepDriver {
  using Activity = store::GroupCommit::Activity;

  explicit UpkeepDriver(std::uint64_t seed = 1)
      : machine({.segment_bytes = 1024, .ahead_bytes = 0}, seed) {
    machine.start();
    commit.emplace(std::move(machine.log.value()), now);
  }

  void append(const std::string& value, store::AgentNumber agent = kFirst) {
    commit->append(agent, value);
    commit->sync(++syncs);
  }

  void checkpoint(const std::string& value) {
    commit->checkpoint(kFirst, value);
    commit->sync(++syncs);
  }

  /// Fills five segments, and asks for a checkpoint that makes them obsolete.
  void free_five_segments() {
    for (int i = 0; i < 5; ++i) {
      append(large);
      drain();
    }
    checkpoint(large);
  }

  /// Returns "read", "mark" or "commit", and "-N" for each segment that is removed. The text is
  /// empty if there is no work, or if the process has ended.
  std::string work(base::Duration time = {}) {
    const auto next = commit->next_work(now);
    if (!next) return "";
    now += time;
    if (const auto* read = std::get_if<store::ReadFile>(&*next)) {
      const std::vector<store::File> files = machine.segments();
      const auto file = std::ranges::find(files, read->name, &store::File::name);
      base::check(file != files.end() && !commit->file_read(*file, now), "the file is intact");
      return "read";
    }
    std::string text;
    if (commit->activity() == Activity::Committing) text = "commit";
    if (commit->activity() == Activity::SyncingMark) text = "mark";
    for (const store::Step& step : std::get<store::Plan>(*next)) {
      has_ended = steps_left-- == 0;
      if (has_ended && fails) machine.folder.set_fault(sim::DiskFault::Error);
      if (!has_ended || fails) machine.carry_out({step});
      if (has_ended) return "";
      if (const auto* removal = std::get_if<store::RemoveFile>(&step))
        text.append("-").append(std::to_string(store::segment_of(removal->name).value()));
    }
    if (const auto synced = commit->plan_done(now)) durable = synced->number;
    return text;
  }

  std::string drain(base::Duration time = {}) {
    std::string all;
    for (std::string text = work(time); !text.empty(); text = work(time))
      all.append(all.empty() ? "" : " ").append(text);
    return all;
  }

  const std::string large = std::string(700, 'x');  // A segment has room for one such value.
  Machine machine;
  std::optional<store::GroupCommit> commit;
  base::Time now{};
  std::uint64_t syncs = 0;
  std::uint64_t durable = 0;
  std::size_t steps_left = std::numeric_limits<std::size_t>::max();
  bool fails = false;  // The process ends after a step on a failing disk, and not before it.
  bool has_ended = false;
};

class Upkeep : public testing::Test, protected UpkeepDriver {};

TEST_F(Upkeep, RemovesOneSegmentInEachPlan) {
  free_five_segments();
  EXPECT_EQ(drain(), "commit-1 -2 -3 -4 -5");
}

TEST_F(Upkeep, CommitsBeforeItRemovesMore) {
  free_five_segments();
  EXPECT_EQ(work(), "commit-1");
  append("a");
  EXPECT_EQ(drain(), "commit-2 -3 -4 -5");
}

TEST_F(Upkeep, RemovesTheSegmentsOfTheLatestCheckpointFirst) {
  free_five_segments();
  EXPECT_EQ(work(), "commit-1");
  checkpoint(large);
  EXPECT_EQ(drain(), "commit-6 -2 -3 -4 -5");
}

TEST_F(Upkeep, RemovesAsManySegmentsAsItHasRead) {
  free_five_segments();
  EXPECT_EQ(work(), "commit-1");
  append("a", kSecond);
  EXPECT_EQ(work(), "commit-2");
  for (int i = 0; i < 2; ++i) {
    commit->read_back(kSecond, 0);
    EXPECT_EQ(work(), "read");
    EXPECT_EQ(commit->read_back(kSecond, 0), std::vector<std::string>{"a"});
  }
  EXPECT_EQ(drain(), "-3-4 -5");
}

TEST_F(Upkeep, EndsAPurgeOnlyWhenTheLastRemovalIsDone) {
  free_five_segments();
  EXPECT_EQ(work(), "commit-1");
  const std::uint64_t purged = syncs;
  EXPECT_FALSE(commit->purge(purged));
  append("a");
  while (machine.segments().size() > 2) {
    ASSERT_NE(work(), "");
    EXPECT_FALSE(commit->purge(purged));
  }
  const auto last = commit->next_work(now);
  EXPECT_FALSE(commit->purge(purged));
  ASSERT_TRUE(machine.carry_out(std::get<store::Plan>(last.value())));
  commit->plan_done(now);
  EXPECT_TRUE(commit->purge(purged));
  EXPECT_EQ(machine.names(), "0000000007.log");
}

TEST_F(Upkeep, SyncsTheMarkAfterASecondAndOnlyIfItWasWritten) {
  append("a");
  now += 1s - 1ns;
  EXPECT_EQ(drain(), "commit");
  now += 1ns;
  EXPECT_EQ(drain(), "mark");
  now += 1h;
  EXPECT_EQ(drain(), "");
}

TEST_F(Upkeep, DoesNotDelayACommitOnAnIdleDiskForTheMark) {
  now += 2s;
  append("a");
  EXPECT_EQ(drain(), "commit mark");
}

TEST_F(Upkeep, SyncsTheMarkOnADiskThatIsNeverIdle) {
  free_five_segments();
  EXPECT_EQ(work(1s), "commit-1");
  append("a");
  EXPECT_EQ(drain(), "mark commit-2 -3 -4 -5");
}

TEST_F(Upkeep, GivesTheMarkATwentiethOfASlowDiskWithinBounds) {
  now += 1s;
  for (const auto& [time, interval] : {std::pair{1ms, 1s}, {100ms, 2s}, {5000ms, 30s}}) {
    EXPECT_EQ(work(time), "mark");
    append("a");
    now += interval - 1ns;
    EXPECT_EQ(drain(), "commit");
    now += 1ns;
  }
  EXPECT_EQ(work(), "mark");
}

TEST_F(Upkeep, ClosesWithASyncOfTheMarkUnlessOneIsKnownToBeDone) {
  const store::Plan sync{store::SyncFile{store::kMarkFile}};
  free_five_segments();
  EXPECT_EQ(work(1s), "commit-1");
  EXPECT_EQ(commit->closing_plan(), sync);
  EXPECT_EQ(std::get<store::Plan>(commit->next_work(now).value()), sync);
  EXPECT_EQ(commit->closing_plan(), sync);
  commit->plan_done(now);
  EXPECT_EQ(commit->closing_plan(), store::Plan());
}

/// Appends, takes checkpoints and purges until the process ends. Returns the values of both agents
/// after each sync.
std::vector<std::string> run_upkeep(UpkeepDriver& driver) {
  std::vector<std::string> states{"/"};
  std::string first;
  std::string second;
  for (int i = 1; i <= 14 && !driver.has_ended; ++i) {
    const std::string value = std::to_string(i) + driver.large;
    if (i % 5 == 0) {
      first = value + "|";
      driver.checkpoint(value);
    } else if (i == 7) {
      second = "quiet";
      driver.append(second, kSecond);
    } else {
      first += (first.empty() || first.ends_with('|') ? "" : ",") + value;
      driver.append(value);
    }
    states.push_back(first + "/" + second);
    if (i == 12) driver.commit->purge(driver.durable);
    while (driver.durable < driver.syncs && !driver.has_ended) driver.work(300ms);
  }
  if (!driver.has_ended) driver.drain(300ms);
  return states;
}

TEST(UpkeepThatIsInterrupted, LosesNothingDurableAndLeavesNoObsoleteSegment) {
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    for (std::size_t steps = 0;; ++steps) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", " << steps << " steps");
      UpkeepDriver driver(seed * 1000 + steps);
      driver.steps_left = steps;
      driver.fails = seed % 2 == 1;
      const std::vector<std::string> states = run_upkeep(driver);
      if (!driver.has_ended) {
        ASSERT_GT(steps, 100U);
        break;
      }
      Machine& machine = driver.machine;
      machine.folder.set_fault(sim::DiskFault::None);
      if (seed >= 2) machine.folder.crash(machine.random);
      ASSERT_EQ(machine.start(), std::nullopt);
      const std::string found = machine.values[kFirst] + "/" + machine.values[kSecond];
      ASSERT_TRUE(found == states.at(driver.durable) || found == states.back());
      ASSERT_EQ(machine.segments().size(), machine.log.value().segments().all().size());
    }
  }
}

}  // namespace
}  // namespace ovid::store_test
