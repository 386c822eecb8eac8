// Programs use the library on simulated nodes. With OVID_LONG=1, the random runs try 30 times as
// many seeds.

#include <cstdlib>

#include "programs.hpp"
#include "scenarios.hpp"
#include <gtest/gtest.h>

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

template <typename Run>
Counts total_of(std::uint64_t seeds, const Run& run) {
  Counts total;
  if (std::getenv("OVID_LONG") != nullptr) seeds *= 30;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) try {
      const Counts counts = run(seed);
      total.downs += counts.downs;
      total.clean_exits += counts.clean_exits;
      total.blocked_sends += counts.blocked_sends;
    } catch (const std::exception& error) {
      ADD_FAILURE() << "seed " << seed << ": " << error.what();
    }
  return total;
}

TEST(SimulatedMesh, ResetsAndFullInboxesEndNoSessionAndLoseNothing) {
  const Counts total = total_of(10, [](std::uint64_t seed) { return run_fixed_mesh(seed, false); });
  EXPECT_EQ(total.downs, 0);
  EXPECT_GT(total.blocked_sends, 0);
}

TEST(SimulatedMesh, EveryMessageArrivesInItsSessionOrIsCountedAsUnconfirmed) {
  const Counts total = total_of(30, [](std::uint64_t seed) { return run_fixed_mesh(seed, true); });
  EXPECT_GT(total.clean_exits, 0);
  EXPECT_GT(total.downs, total.clean_exits);
}

TEST(SimulatedMesh, AnOpenMeshHealsAfterPartitionsRestartsAndMoves) {
  EXPECT_GT(total_of(10, run_open_mesh).clean_exits, 0);
}

TEST(SimulatedMesh, EachReadOfAFullInboxLetsItsSenderQueueOneMoreMessage) {
  World world(2, 1);
  Programs programs(world, {.nodes = 2, .outbox_bytes_max = 100'000, .inbox_bytes_max = 200'000});
  for (const int id : {0, 1}) programs.start(id, id);
  for (int round = 0; round < 10; ++round) {
    world.pass(1s);
    while (programs.send(0, {1}, 100) == Sent::Queued) {
    }
  }
  programs.receive(1, 2);  // The PeerUp costs less than a message.
  world.pass(50ms);
  while (programs.send(0, {1}, 100) == Sent::Queued) {
  }
  for (int read = 0; read < 2000; ++read) {
    ASSERT_EQ(programs.send(0, {1}, 100), Sent::WouldBlock) << read;
    programs.receive(1, 1);
    world.pass(50ms);
    ASSERT_EQ(programs.send(0, {1}, 100), Sent::Queued) << read;
  }
}

TEST(SimulatedMesh, AReadConfirmsAHeldMessageWithoutWaitingForAHeartbeat) {
  World world(2, 1);
  Programs programs(world, {.nodes = 2, .silence = 60s, .inbox_bytes_max = 200'000});
  for (const int id : {0, 1}) programs.start(id, id);
  for (int message = 0; message < 2; ++message) {
    world.pass(1s);
    programs.send(0, {1}, 300'000);
  }
  world.pass(1s);
  ASSERT_EQ(world.at(0)->queues.unconfirmed(1), 1);
  programs.receive(1);
  world.pass(50ms);
  EXPECT_EQ(world.at(0)->queues.unconfirmed(1), 0);
}

TEST(SimulatedMesh, AnExitIsCleanAtEveryMomentOfTheHandshake) {
  int sessions = 0;
  for (base::Duration life = 0us; life < 1500us; life += 10us) {
    World world(2, 1);
    Programs programs(world, {.nodes = 2});
    programs.start(0, 0);
    world.pass(1s);
    programs.start(1, 1);
    world.pass(life);
    programs.close(1, true);
    world.pass(1s);
    programs.receive(0);
    EXPECT_EQ(programs.clean_exits, programs.downs) << life.count();
    EXPECT_LE(programs.downs, 1);
    sessions += programs.downs;
  }
  EXPECT_GT(sessions, 0);
}

TEST(SimulatedMesh, TheStatusOfALoneNewcomerNamesItsSeedsProblem) {
  World world(2, 1);
  const World::Process& newcomer = world.start(1, {.id = 1, .seeds = {World::address_of(0)}});
  world.pass(1s);
  EXPECT_EQ(newcomer.queues.status(0).reason, "not a member; seed 10.0.0.8:3000: no reply");
}

/// Node 0 is alone on its machine, and node 1 shares one with 99 others, which are absent.
class SimulatedTimeouts : public testing::Test {
 protected:
  static constexpr int kNodes = 101;
  static constexpr base::Duration kCrowdedSilence = 1400ms;

  /// Returns how long node 0 takes to notice a partition, after a minute without a PeerDown.
  base::Duration time_to_detect(int peer) {
    Queues& queues = world_.at(0)->queues;
    world_.pass(1min);
    EXPECT_EQ(queues.sessions_ended({&peer, 1}), 0);
    EXPECT_TRUE(queues.status(peer).up);
    world_.separate(0, peer, true);
    const base::Time began = world_.now();
    while (queues.status(peer).up) world_.pass(10ms);
    return world_.now() - began;
  }

  World world_{kNodes, 1};
};

TEST_F(SimulatedTimeouts, ALinkUsesTheLongerTimeoutAndNoOtherLinkDoes) {
  world_.start(0, {.id = 0, .nodes = kNodes});
  world_.start(1, {.id = 1, .nodes = kNodes}, 100);
  world_.start(2, {.id = 2, .nodes = kNodes});
  EXPECT_GE(time_to_detect(1), kCrowdedSilence / 2);
  EXPECT_LE(time_to_detect(2), 610ms);
}

TEST_F(SimulatedTimeouts, APeerWithoutTermsGetsTheTimeoutOfTheWholeGrid) {
  world_.start(0, {.id = 0, .nodes = kNodes});
  world_.start(1, {.id = 1, .nodes = kNodes}, kNodes, [](link::Config& old) { old.terms.reset(); });
  EXPECT_GE(time_to_detect(1), kCrowdedSilence / 2);
}

TEST_F(SimulatedTimeouts, ALongerTimeoutSavesHeartbeatsOnBothSides) {
  const World::Process& hasty = world_.start(0, {.id = 0, .nodes = 2});
  world_.start(1, {.id = 1, .nodes = 2, .silence = 6s});
  EXPECT_GE(time_to_detect(1), 3s);
  EXPECT_LT(hasty.frames_sent, 35);
}

TEST(SimulatedMesh, NodesWithDifferentMessageLimitsDoNotConnectAndBothSayWhy) {
  World world(2, 1);
  const World::Process& small = world.start(0, {.id = 0, .nodes = 2});
  world.start(1, {.id = 1, .nodes = 2});
  world.pass(1s);
  world.kill(1);
  const World::Process& large = world.start(1, {.id = 1, .nodes = 2, .message_bytes_max = 5 << 20});
  world.pass(10s);
  EXPECT_FALSE(large.queues.has_event());
  EXPECT_EQ(small.queues.status(1).reason,
            "its message_bytes_max is 5242880, but this node's is 1048576");
  EXPECT_EQ(large.queues.status(0).reason,
            "its message_bytes_max is 1048576, but this node's is 5242880");
}

TEST(SimulatedMesh, ALongMessageOnASlowPathHoldsUpNoHeartbeatAndIsNoDeadlock) {
  World world(2, 1);
  Programs programs(world, {.nodes = 2,
                            .outbox_bytes_max = 1 << 20,
                            .inbox_bytes_max = 1000,
                            .message_bytes_max = 5 << 20});
  world.network().quality({0}, {1}, {.rate_bits_per_s = 400'000});
  for (const int id : {0, 1}) programs.start(id, id);
  world.pass(1s);
  ASSERT_EQ(programs.send(0, {1}, 5 << 20), Sent::Queued);
  programs.send(1, {0}, 1000);
  const std::vector awaited{1};
  for (int second = 0; second < 60; ++second) {
    const std::optional<std::uint64_t> before = world.at(0)->queues.progress(awaited);
    world.pass(1s);
    ASSERT_GT(world.at(0)->queues.progress(awaited), before) << second;
  }
  world.pass(2min);
  EXPECT_EQ(programs.receive(1), cost_of(5 << 20));
  EXPECT_EQ(programs.downs, 0);
}

}  // namespace
}  // namespace ovid::mesh
