// Many seeds in several workers: memory does not grow with the range, and the lowest failure is
// found.

#include "app/commands/sim/seed_runs.hpp"

#include <array>
#include <limits>

#include <gtest/gtest.h>
#include <unistd.h>

namespace ovid::app {
namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();

sim::Verdict verdict_of(std::uint64_t seed) {
  return {.violation = std::nullopt, .trace_hash = seed * 31, .delivered = 2, .faults = seed % 3};
}

sim::Verdict failure() {
  return {.violation = "a promise", .trace_hash = 0, .delivered = 0, .faults = 0};
}

TEST(SeedRuns, AddUpInTheOrderOfTheSeedsOnAnyNumberOfWorkers) {
  std::uint64_t hash = 0;
  for (std::uint64_t seed = 5; seed <= 3004; ++seed)
    hash = (hash ^ verdict_of(seed).trace_hash) * 0x100000001b3;
  for (const int jobs : {1, 2, 7}) {
    const SeedRuns runs = run_seeds({5, 3004}, jobs, verdict_of);
    EXPECT_EQ(runs.seeds, 3000u);
    EXPECT_EQ(runs.delivered, 6000u);
    EXPECT_EQ(runs.faults, 3000u);
    EXPECT_EQ(runs.hash, hash) << jobs;
    EXPECT_EQ(runs.failed, std::nullopt);
  }
}

TEST(SeedRuns, GoToTheEndOfAnyRange) {
  EXPECT_EQ(run_seeds({kMost, kMost}, 2, verdict_of).seeds, 1u);
  EXPECT_EQ(run_seeds({kMost - 9, kMost}, 2, verdict_of).seeds, 10u);
  EXPECT_EQ(run_seeds({0, 0}, 2, verdict_of).seeds, 1u);
}

TEST(SeedRuns, OfTheLongestRangeStopAtTheFirstFailure) {
  const auto run = [](std::uint64_t seed) { return seed == 20000 ? failure() : verdict_of(seed); };
  for (const int jobs : {1, 4}) EXPECT_EQ(run_seeds({0, kMost}, jobs, run).failed, 20000u);
}

TEST(SeedRuns, ReportTheLowestFailureAlthoughAnotherIsFoundFirst) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  const SeedRuns runs = run_seeds({1, kMost}, 2, [&](std::uint64_t seed) {
    char byte = 0;
    if (seed == 1 && ::read(ends[0], &byte, 1) != 1) return verdict_of(seed);
    return seed == 4 && ::write(ends[1], &byte, 1) != 1 ? verdict_of(seed) : failure();
  });
  for (const int each : ends) ::close(each);
  EXPECT_EQ(runs.failed, 1u);
}

TEST(SeedRuns, NameTheSeedThatEndsItsProcess) {
  for (const int status : {0, 3}) {
    const SeedRuns runs = run_seeds({1, 100}, 3, [&](std::uint64_t seed) {
      if (seed == 17) _exit(status);
      return verdict_of(seed);
    });
    EXPECT_EQ(runs.failed, 17u);
    EXPECT_EQ(runs.problem, "the worker process exited with status " + std::to_string(status));
  }
}

}  // namespace
}  // namespace ovid::app
