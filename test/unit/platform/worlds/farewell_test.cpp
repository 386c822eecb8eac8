// What clients and peers receive from a node that crashes itself, on real sockets.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "../zeromq/patience.hpp"
#include "player.hpp"
#include "stage.hpp"
#include <gtest/gtest.h>

namespace ovid::worlds_test {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::size_t kMebibytes = 8;

long count(const std::vector<std::string>& lines, const std::string& what) {
  return std::count(lines.begin(), lines.end(), what);
}

/// Whether the long form was asked for, in the same way as the Python tests are.
bool is_long() {
  const char* value = std::getenv("OVID_LONG");
  return value && std::string_view(value) == "1";
}

/// Waits until node 0 and each of its peers have seen each other up this many times.
void meet(Stage& stage, int times, int nodes = 2) {
  for (int peer = 1; peer < nodes; ++peer) {
    const std::string up = "up " + std::to_string(peer);
    while (count(stage.seen(0), up) < times || count(stage.seen(peer), "up 0") < times)
      ASSERT_TRUE(stage.wait());
  }
}

TEST(Farewell, AReplyOf8MiBArrivesWholeBeforeACrashWhenSentInBothWorlds) {
  const std::string whole = Player::spilled(kMebibytes);
  for (const bool real : {false, true}) {
    for (const auto pause : {0ms, 100ms}) {
      const auto stage = real ? real_stage() : simulated_stage();
      meet(*stage, 1);
      stage->line(0, "spill " + std::to_string(kMebibytes));
      if (real) std::this_thread::sleep_for(pause);
      const std::string got = stage->answer(0);
      EXPECT_EQ(got.size(), whole.size());
      EXPECT_TRUE(got == whole);
      EXPECT_EQ(stage->answer(0), "(end)");
      while (stage->runs(0)) ASSERT_TRUE(stage->wait());
    }
  }
}

/// Time without progress counts in small steps (node/patience.hpp), so a node that rarely has the
/// CPU waits longer. One that waited for ever would still be there when the stage loses its
/// patience.
TEST(Farewell, AClientThatDoesNotReadKeepsTheNodeForTheSilenceLimit) {
  const auto stage = real_stage(2, 600ms);
  meet(*stage, 1);
  const auto began = Clock::now();
  stage->line(0, "spill 64");
  while (stage->runs(0)) ASSERT_TRUE(stage->wait());
  EXPECT_GT(Clock::now() - began, 590ms);
}

/// Threads that use all the CPU time they can get.
class Load {
 public:
  explicit Load(unsigned threads) {
    for (unsigned i = 0; i < threads; ++i)
      threads_.emplace_back([this] {
        while (!over_) {
        }
      });
  }
  ~Load() {
    over_ = true;
    for (std::thread& each : threads_) each.join();
  }

 private:
  std::atomic<bool> over_{false};
  std::vector<std::thread> threads_;
};

TEST(Farewell, WhatIsSaidTogetherWithACrashWhenSentIsNoReset) {
  const auto stage = real_stage();
  const std::string lines_after = [] {
    std::string text;
    for (int i = 0; i < 63; ++i) text += "\n" + std::string(1023, 'x');
    return text;
  }();
  const int rounds = is_long() ? 300 : 20;
  for (int i = 1; i <= rounds; ++i) {
    meet(*stage, i);
    {
      const Load load(is_long() ? std::thread::hardware_concurrency() : 0);
      stage->line(0, "crash when sent bye" + lines_after);
      ASSERT_EQ(stage->answer(0), "bye") << i;
      ASSERT_EQ(stage->answer(0), "(end)") << i;
    }
    while (stage->runs(0) || count(stage->seen(1), "down 0: refused") < i)
      ASSERT_TRUE(stage->wait());
    // Restart() forks, so this process must have no other threads now.
    if (i < rounds) stage->restart(0);
  }
}

/// No ping is due that could carry the acknowledgement for which the crashing node waits.
TEST(Farewell, ACrashWhenSentToTwoLivingPeersDoesNotWaitForTheNextPing) {
  constexpr int kNodes = 3;
  constexpr int kCrashes = 5;
  const auto stage = real_stage(kNodes, net_test::scaled(2min));
  for (int crash = 1; crash <= kCrashes; ++crash) {
    meet(*stage, crash, kNodes);
    stage->line(0, "crash when sent bye");
    ASSERT_EQ(stage->answer(0), "bye");
    ASSERT_EQ(stage->answer(0), "(end)");
    for (int peer = 1; peer < kNodes; ++peer)
      while (stage->runs(0) || count(stage->seen(peer), "down 0: refused") < crash)
        ASSERT_TRUE(stage->wait());
    stage->restart(0);
  }
  for (int peer = 1; peer < kNodes; ++peer)
    EXPECT_EQ(count(stage->seen(peer), "message 0: bye"), kCrashes);
}

}  // namespace
}  // namespace ovid::worlds_test
