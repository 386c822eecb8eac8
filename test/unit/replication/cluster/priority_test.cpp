#include "replication/cluster/layout/priority.hpp"

#include <cstdint>

#include <gtest/gtest.h>

namespace ovid::cluster {
namespace {

using Readiness = ElectionPriority::Readiness;

TEST(ElectionPriority, HasTheNumbersThatReleasedBoxesSend) {
  EXPECT_EQ(ElectionPriority{Readiness::Ineligible}.to_wire(), 0U);
  EXPECT_EQ(ElectionPriority{Readiness::LastResort}.to_wire(), 1U);
  EXPECT_EQ(ElectionPriority{Readiness::Ready}.to_wire(), 2U);
  EXPECT_EQ((ElectionPriority{Readiness::Ready, true, false, false, 3}.to_wire()), 133U);
  EXPECT_EQ((ElectionPriority{Readiness::Ready, false, true, false, 3}.to_wire()), 69U);
  EXPECT_EQ((ElectionPriority{Readiness::Ready, false, false, true, 3}.to_wire()), 37U);
}

TEST(ElectionPriority, IsOrderedLikeItsNumbers) {
  const std::uint32_t highest = ElectionPriority{Readiness::Ready, true, true, true, 31}.to_wire();
  for (std::uint32_t number = 1; number <= highest; ++number) {
    EXPECT_EQ(ElectionPriority::from_wire(number).to_wire(), number);
    EXPECT_TRUE(ElectionPriority::from_wire(number - 1) < ElectionPriority::from_wire(number))
        << number;
  }
}

}  // namespace
}  // namespace ovid::cluster
