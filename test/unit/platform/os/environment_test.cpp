// A service's variables never replace inherited ones, and its secrets are hidden in text.

#include "platform/os/environment.hpp"

#include <cstdlib>

#include <gtest/gtest.h>

#include "platform/os/redactor.hpp"

namespace ovid::app {
namespace {

class ServiceEnvironment : public testing::Test {
 protected:
  void SetUp() override { setenv("TEST_INHERITED", "from the operator", 1); }
  void TearDown() override {
    set_service_environment({}, {});
    unsetenv("TEST_INHERITED");
  }
};

TEST_F(ServiceEnvironment, ALaterFileReplacesOnlyWhatAnEarlierOneHasSet) {
  set_service_environment({{"TEST_INHERITED", "1"}, {"TEST_KEPT", "1"}, {"TEST_GONE", "1"}}, {});
  set_service_environment({{"TEST_INHERITED", "2"}, {"TEST_KEPT", "2"}}, {});
  EXPECT_STREQ(std::getenv("TEST_INHERITED"), "from the operator");
  EXPECT_STREQ(std::getenv("TEST_KEPT"), "2");
  EXPECT_EQ(std::getenv("TEST_GONE"), nullptr);
}

TEST_F(ServiceEnvironment, APlaceholderNeverPassesForASecret) {
  for (int process = 0; process < 2; ++process) {
    set_service_environment({}, {"TEST_INHERITED", "TEST_ABSENT"});
    EXPECT_STREQ(std::getenv("TEST_ABSENT"), "placeholder");
    EXPECT_TRUE(is_set_by_service("TEST_ABSENT"));
    EXPECT_FALSE(is_set_by_service("TEST_INHERITED"));
  }
  EXPECT_EQ(Redactor().redacted("placeholder from the operator"),
            "placeholder [secret TEST_INHERITED]");
}

}  // namespace
}  // namespace ovid::app
