#include "patience.hpp"

#include <cstdlib>
#include <iostream>
#include <string>

#include <gtest/gtest.h>

namespace ovid::net_test {
namespace {

constexpr const char* kMultiplier = "OVID_TIMEOUT_MULTIPLIER";

[[noreturn]] void print_limits() {
  std::cerr << kPatience.count() << ' ' << kPatienceMs << ' ' << scaled(3s).count() << '\n';
  std::_Exit(0);
}

/// Each death test starts this program anew, so its constants see the changed variable.
class TheTimeoutMultiplier : public testing::Test {
 protected:
  TheTimeoutMultiplier() {
    testing::FLAGS_gtest_death_test_style = "threadsafe";
    if (const char* text = std::getenv(kMultiplier)) before_ = text;
  }
  ~TheTimeoutMultiplier() override { setenv(kMultiplier, before_.c_str(), 1); }

 private:
  std::string before_ = "1";
};

TEST_F(TheTimeoutMultiplier, ScalesEveryLimit) {
  unsetenv(kMultiplier);
  EXPECT_EXIT(print_limits(), testing::ExitedWithCode(0), "^20 20000 3\n");
  setenv(kMultiplier, "2.5", 1);
  EXPECT_EXIT(print_limits(), testing::ExitedWithCode(0), "^50 50000 8\n");
}

TEST_F(TheTimeoutMultiplier, EndsTheProgramIfItIsMalformed) {
  for (const std::string text : {"", "4x", "0", "-1", "nan", "inf"}) {
    setenv(kMultiplier, text.c_str(), 1);
    EXPECT_EXIT(print_limits(), testing::ExitedWithCode(1),
                "OVID_TIMEOUT_MULTIPLIER is '" + text + "'; expected a positive number");
  }
}

}  // namespace
}  // namespace ovid::net_test
