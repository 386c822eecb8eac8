#include "scenarios.hpp"

#include <gtest/gtest.h>

namespace ovid::test {

class Scenario : public testing::TestWithParam<std::pair<const std::string, void (*)()>> {};

TEST_P(Scenario, Holds) {
  EXPECT_EQ(error_of(GetParam().second), "no error");
}

INSTANTIATE_TEST_SUITE_P(Cluster, Scenario, testing::ValuesIn(scenarios::all()),
                         [](const auto& each) { return each.param.first; });

}  // namespace ovid::test
