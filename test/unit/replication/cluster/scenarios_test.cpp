#include "scenarios.hpp"

#include <gtest/gtest.h>

namespace ovid::test {

class Scenario : public testing::TestWithParam<std::pair<const std::string, void (*)()>> {};

TEST_P(Scenario, Holds) {
  try {
    EXPECT_EQ(error_of(GetParam().second), "no error");
  } catch (const scenarios::Skipped& skipped) {
    GTEST_SKIP() << skipped.reason;
  }
}

INSTANTIATE_TEST_SUITE_P(Cluster, Scenario, testing::ValuesIn(scenarios::all()),
                         [](const auto& each) { return each.param.first; });

}  // namespace ovid::test
