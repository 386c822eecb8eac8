#include "app/commands/status/method_report.hpp"

#include <chrono>

#include "../runtime/operator/metered_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::app {
namespace {

class MethodReport : public testing::Test, public MeteredGrid {
 protected:
  StatusJson measure() {
    now += std::chrono::seconds(1);
    StatusJson methods = methods_status(review_methods(survey()));
    recent_.measure(survey(), now, methods);
    return methods.at(0);
  }
  void succeed(int calls) {
    for (int key = 0; key < calls; ++key) call(key, "ok 1");
  }

 private:
  RecentCalls recent_;
};

TEST_F(MethodReport, QuantilesLieWithinTheirBuckets) {
  for (int key = 0; key < 100; ++key)
    call(key, "ok 1", std::chrono::milliseconds(key < 98 ? 3 : 70));
  const StatusJson method = measure();
  EXPECT_NEAR(method["median_ms"].get<double>(), 3.75, 0.1);
  EXPECT_NEAR(method["p99_ms"].get<double>(), 75, 0.1);
  EXPECT_TRUE(method["recent"]["median_ms"].is_null());
}

TEST_F(MethodReport, RecentCallsSurviveARestartAndExpire) {
  succeed(3);
  EXPECT_EQ(measure()["recent"]["calls"]["ok"], 0);
  succeed(6);
  EXPECT_EQ(measure()["recent"]["calls"]["ok"], 6);
  restart(1, 1);
  succeed(30);
  EXPECT_EQ(measure()["recent"]["calls"]["ok"], 36);
  for (int second = 0; second < 57; ++second) measure();
  EXPECT_EQ(measure()["recent"]["calls"]["ok"], 30);
  for (int second = 0; second < 2; ++second) measure();
  EXPECT_EQ(measure()["recent"]["calls"]["ok"], 0);
}

}  // namespace
}  // namespace ovid::app
