// A long message travels in one body, but only to a process that has announced long bodies.

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

class LongBodies : public ::testing::Test {
 protected:
  LongBodies() {
    grid_.start_all();
    grid_.run(10ms);
  }
  /// Broadcasts from node 0, and returns the longest body that each node has got meanwhile.
  std::vector<std::size_t> broadcast(const std::string& text) {
    const std::vector before{std::size_t{0}, grid_.asked(0, 1).sent.size(),
                             grid_.asked(0, 2).sent.size()};
    grid_.links(0).broadcast(text);
    grid_.run(100ms);
    std::vector<std::size_t> longest(3);
    for (const std::size_t peer : {1U, 2U}) {
      const auto& sent = grid_.asked(0, static_cast<int>(peer)).sent;
      for (std::size_t i = before[peer]; i < sent.size(); ++i)
        longest[peer] = std::max(longest[peer], sent[i].body.size());
      EXPECT_TRUE(grid_[static_cast<int>(peer)].heard_from(0).back() == text) << peer;
    }
    return longest;
  }
  void restart(int node) {
    grid_.kill(node);
    grid_.start(node);
    ASSERT_TRUE(grid_.run_until([this] { return grid_.all_up(); }));
    grid_.run(100ms);
  }

  const std::string longest_ = std::string(wire::kContentsBytesMax, 'x');
  std::set<int> announcing_{0, 1};
  std::size_t window_records_ = 100'000;
  std::size_t unacked_bytes_max_ = link::Config().unacked_bytes_max;
  Grid grid_{3, [this](link::Config& config) {
               config.long_bodies = announcing_.contains(config.self.value);
               config.first_window_records = window_records_;
               config.unacked_bytes_max = unacked_bytes_max_;
             }};
};

TEST_F(LongBodies, OnlyAPeerThatHasAnnouncedThemGetsThem) {
  const std::vector<std::size_t> longest = broadcast(longest_);
  EXPECT_GT(longest[1], longest_.size());
  EXPECT_LE(longest[1], wire::kLongBodyBytesMax);
  EXPECT_LE(longest[2], wire::kBodyBytesMax);
}

TEST_F(LongBodies, TheAnnouncementEndsWithItsProcess) {
  announcing_ = {0, 2};
  restart(1);
  restart(2);
  const std::vector<std::size_t> longest = broadcast(longest_);
  EXPECT_LE(longest[1], wire::kBodyBytesMax);
  EXPECT_GT(longest[2], longest_.size());
}

TEST_F(LongBodies, ANarrowWindowStillSlicesThem) {
  window_records_ = 1;
  restart(0);
  grid_.links(0).send(id(1), longest_);
  grid_.turn(0);
  EXPECT_EQ(grid_.asked(0, 1).sent.back().envelope.count, 1);
  EXPECT_TRUE(grid_.asked(0, 1).sent.back().body.view().ends_with("xxx"));
}

TEST_F(LongBodies, SeveralFitIntoASmallLimitOfUnacknowledgedBytes) {
  unacked_bytes_max_ = 1 << 20;
  restart(0);
  EXPECT_LT(broadcast(longest_)[1], unacked_bytes_max_ / 4);
}

TEST_F(LongBodies, TheyResumeInTheMiddleAfterAReset) {
  window_records_ = 1000;
  restart(0);
  std::vector<std::string> texts;
  for (int i = 0; i < 20; ++i) {
    grid_.links(0).send(id(1), texts.emplace_back(std::to_string(i) + std::string(1 << 20, 'y')));
    grid_.run(base::Duration(500us) * (1 + i % 5));
    grid_.break_connection(0, 1, i % 2 == 0);
  }
  grid_.run(1s);
  EXPECT_TRUE(grid_[1].heard_from(0) == texts);
}

TEST(LongBodiesOfManySessions, TheyAreShorterSoThatHeartbeatsWaitNoLonger) {
  Grid grid(9, [](link::Config& config) {
    config.long_bodies = true;
    config.first_window_records = 100'000;
  });
  grid.start_all();
  const auto first_body = [&grid] {
    grid.run(200ms);
    const std::size_t before = grid.asked(0, 1).sent.size();
    grid.links(0).send(id(1), std::string(1 << 20, 'x'));
    grid.turn(0);
    return grid.asked(0, 1).sent.at(before).body.size();
  };
  EXPECT_LE(first_body(), wire::kLongBodyBytesMax / 4);
  for (int node = 3; node < 9; ++node) grid.kill(node);
  EXPECT_GT(first_body(), std::size_t{1} << 20);
}

}  // namespace
}  // namespace ovid::test
