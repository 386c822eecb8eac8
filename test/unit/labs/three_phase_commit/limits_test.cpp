// Legal requests must not add up to more than a node accepts from an agent.

#include <string>

#include "grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

std::string large_song(int number) {
  return std::to_string(number) + std::string(1'048'000, 'x');
}

TEST(ThreePhaseLimits, MoreQueuedRequestsThanANodeCanSendToItselfAreAllAnswered) {
  constexpr int kSongs = 66;
  constexpr int kFitting = 32;  // into a playlist
  Grid grid(2);
  grid.start(0);
  for (int i = 0; i < kSongs; ++i) grid.say(0, "add " + large_song(i) + " url");
  grid.look(0);
  grid.settle();
  std::string expected = "0: coordinator 0";
  for (int i = 0; i < kSongs; ++i) expected += i < kFitting ? ", 0: ack commit" : ", 0: ack abort";
  EXPECT_EQ(grid.heard(), expected);
}

TEST(ThreePhaseLimits, AnOperationThatDoesNotFitIntoAReportIsAborted) {
  Grid grid(1000);
  grid.start(0);
  grid.say(0, "add " + large_song(0) + " url");
  EXPECT_EQ(grid.heard(), "0: ack abort");
}

}  // namespace
}  // namespace ovid::test
