#include "analysis/feed/gaps.hpp"

#include <gtest/gtest.h>

namespace ovid::feed {
namespace {

Told late(int node, std::uint64_t seq) {
  return {{static_cast<std::uint16_t>(node)}, {seq, {}, {}}, observe::Late{}};
}

TEST(Gaps, AreCountedForEachNodeAndKind) {
  Gaps gaps;
  EXPECT_EQ(gaps.before(late(0, 7)), 0u) << "nobody listened before";
  EXPECT_EQ(gaps.before(late(1, 1)), 0u);
  EXPECT_EQ(gaps.before({{0}, {100, {}, {}}, observe::ConnectionLost{}}), 0u);
  EXPECT_EQ(gaps.before(late(0, 8)), 0u);
  EXPECT_EQ(gaps.before(late(0, 12)), 3u);
  EXPECT_EQ(gaps.before(late(1, 3)), 1u);
}

TEST(Gaps, DoNotReachFromOneProcessOfANodeToTheNext) {
  Gaps gaps;
  gaps.before(late(0, 7));
  gaps.before(late(1, 7));
  gaps.forget({0});
  EXPECT_EQ(gaps.before(late(0, 20)), 0u);
  EXPECT_EQ(gaps.before(late(1, 9)), 1u);
}

}  // namespace
}  // namespace ovid::feed
