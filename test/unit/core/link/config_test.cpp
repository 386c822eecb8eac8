// The time limits of a grid's links, as a function of how many nodes share a machine.

#include "core/link/config.hpp"

#include <chrono>

#include <gtest/gtest.h>

namespace ovid::link {
namespace {

constexpr base::NodeId kSelf{2};

TEST(TheWaitsOfAGrid, AreTheDefaultsInASmallOne) {
  const Config config = Config::for_grid(kSelf, 10, 10);
  EXPECT_EQ(config.self, kSelf);
  EXPECT_EQ(config.nodes, 10);
  const Config defaults;
  EXPECT_EQ(config.silence, defaults.silence);
  EXPECT_EQ(config.ping, defaults.ping);
  EXPECT_EQ(config.hello, defaults.hello);
  EXPECT_EQ(config.refused, defaults.refused);
  EXPECT_EQ(config.retry_max, defaults.retry_max);
  EXPECT_EQ(config.mute, defaults.mute);
  EXPECT_EQ(config.connect_max, defaults.connect_max);
  EXPECT_EQ(config.handshake_max, defaults.handshake_max);
}

TEST(TheWaitsOfAGrid, GrowWithTheNodesOfOneMachine) {
  const Config config = Config::for_grid(kSelf, 200, 200);
  EXPECT_EQ(config.nodes, 200);
  EXPECT_EQ(config.silence, 5600ms);
  EXPECT_EQ(config.ping, 2800ms);
  EXPECT_EQ(config.hello, 2s);
  EXPECT_EQ(config.refused, 2s);
  EXPECT_EQ(config.retry_max, 10s);
  EXPECT_EQ(config.mute, 10s);
  EXPECT_EQ(config.connect_max, 10s);
  EXPECT_EQ(config.handshake_max, 20s);
}

TEST(TheWaitsOfAGrid, GrowUpToAMinute) {
  const Config config = Config::for_grid(kSelf, 1000, 1000);
  EXPECT_EQ(config.silence, 1min);
  EXPECT_EQ(config.retry_max, 1min);
  EXPECT_EQ(config.mute, 1min);
  EXPECT_EQ(config.connect_max, 1min);
  EXPECT_EQ(config.handshake_max, 1min);
}

/// What a machine does for its idle links must not grow with their number.
TEST(TheWaitsOfAGrid, BoundThePingsAndAttemptsOfAMachine) {
  for (int nodes = 1; nodes <= 400; ++nodes) {
    const Config config = Config::for_grid(kSelf, nodes, nodes);
    const double pairs = nodes * nodes;
    EXPECT_LE(pairs / std::chrono::duration<double>(config.ping).count(), 14'400) << nodes;
    EXPECT_LE(pairs / std::chrono::duration<double>(config.retry_max).count(), 4'100) << nodes;
  }
}

TEST(TheWaitsOfAGrid, AreThoseOfTheNodesHereWhereOthersRunElsewhere) {
  const Config spread = Config::for_grid(kSelf, 1000, 100);
  const Config alone = Config::for_grid(kSelf, 100, 100);
  EXPECT_EQ(spread.nodes, 1000);
  EXPECT_EQ(spread.silence, 1400ms);
  EXPECT_EQ(spread.silence, alone.silence);
  EXPECT_EQ(spread.ping, alone.ping);
  EXPECT_EQ(spread.hello, alone.hello);
  EXPECT_EQ(spread.mute, alone.mute);
  EXPECT_EQ(spread.connect_max, alone.connect_max);
  EXPECT_EQ(spread.handshake_max, alone.handshake_max);
  EXPECT_EQ(Config::for_grid(kSelf, 1000, 1).silence, Config().silence);
}

}  // namespace
}  // namespace ovid::link
