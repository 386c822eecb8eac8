#include "replication/cluster/box/pacer.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// Each client is a queue of its own, and always has another call.
class PacedCalls : public testing::Test {
 protected:
  using Ms = std::chrono::milliseconds;

  void add_client(std::uint64_t client, base::Duration cost, std::size_t bytes = 100) {
    calls_[client] = {cost, bytes};
    pacer.hold({{client}, 0}, queue_of(client));
  }
  /// Opens what may be opened, and answers all of it. Returns the number of calls of each client.
  std::map<std::uint64_t, int> round(base::Duration round_trip, std::uint64_t senders = 1) {
    std::map<std::uint64_t, int> counts;
    std::deque<std::pair<std::uint64_t, base::Duration>> open;
    while (const auto ticket = pacer.release()) {
      const std::uint64_t client = ticket->first.value;
      pacer.open(++number_, queue_of(client), calls_.at(client).second, now_);
      pacer.hold(*ticket, queue_of(client));
      open.emplace_back(number_, calls_.at(client).first);
      ++counts[client];
    }
    now_ += round_trip;
    for (const auto& [number, cost] : open) {
      pacer.measure(number, cost, senders, now_);
      pacer.close(number, true);
    }
    return counts;
  }
  std::map<std::uint64_t, int> settle(base::Duration round_trip, std::uint64_t senders = 1) {
    for (int i = 0; i < 60; ++i) round(round_trip, senders);
    return round(round_trip, senders);
  }

  Pacer pacer;

 private:
  static BackgroundQueue queue_of(std::uint64_t client) {
    return static_cast<BackgroundQueue>(client);
  }

  std::map<std::uint64_t, std::pair<base::Duration, std::size_t>> calls_;
  std::uint64_t number_ = 0;
  base::Time now_{};
};

TEST_F(PacedCalls, CostHalfOfARoundTripWithinBoundsAndAreSharedByTheSenders) {
  add_client(1, Ms(1));
  EXPECT_NEAR(settle(Ms(2))[1], 10, 1);
  EXPECT_NEAR(settle(Ms(80))[1], 40, 1);
  EXPECT_NEAR(settle(Ms(80), 4)[1], 10, 1);
  EXPECT_NEAR(settle(Ms(5000))[1], 100, 1);
}

TEST_F(PacedCalls, OfDifferentQueuesGetEqualTime) {
  add_client(1, Ms(5));
  add_client(2, std::chrono::microseconds(500));
  auto counts = settle(Ms(100));
  EXPECT_NEAR(counts[1], 5, 1);
  EXPECT_NEAR(counts[2], 50, 10);
}

TEST_F(PacedCalls, ThatExceedTheBudgetStarveNoOtherQueue) {
  add_client(1, Ms(900));
  add_client(2, Ms(1));
  EXPECT_EQ(settle(Ms(900)), (std::map<std::uint64_t, int>{{1, 1}, {2, 1}}));
}

TEST_F(PacedCalls, ThatAreCheapDoubleInEachRoundAndBeginSlowlyAfterAPause) {
  add_client(1, std::chrono::microseconds(10));
  for (const int count : {4, 8, 16, 32, 64, 128, 256, 512}) EXPECT_EQ(round(Ms(1))[1], count);
  for (int i = 0; i < 10; ++i) pacer.tick();
  EXPECT_EQ(round(Ms(1))[1], 4);
}

TEST_F(PacedCalls, ThatAreLargeAreLimitedByTheirSize) {
  add_client(1, {}, 100'000);
  EXPECT_EQ(settle(Ms(1))[1], 3);
}

TEST_F(PacedCalls, ViolateAnAssertionIfOneIsOpenedTwice) {
  const base::CheckTrap trap;
  pacer.open(1, {}, 10, {});
  EXPECT_THROW(pacer.open(1, {}, 10, {}), base::CheckFailed);
}

}  // namespace
}  // namespace ovid::cluster
