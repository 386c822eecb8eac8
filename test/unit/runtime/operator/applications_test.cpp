#include "runtime/operator/applications.hpp"

#include "metered_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::app {
namespace {

TEST(ApplicationReview, WarnsOfATimerThatIsLongOverdue) {
  const auto warnings_at = [](std::uint64_t lag_seconds) {
    MeteredGrid grid;
    grid.replica(0).keyed = cluster::KeyedStatus{.timer_lag_seconds = lag_seconds};
    Problems problems;
    rpc::Errors warnings;
    review_applications(grid.survey().health(), {}, problems, warnings);
    EXPECT_TRUE(problems.empty());
    return warnings;
  };
  EXPECT_TRUE(warnings_at(29).empty());
  EXPECT_EQ(warnings_at(68), rpc::Errors{"a timer of shop/shard1 is 68 s overdue; see `ovid "
                                         "entities FILE shop timers --until 0s`"});
  EXPECT_TRUE(warnings_at(200).at(0).contains(" is 3 min overdue"));
  EXPECT_TRUE(warnings_at(90'000).at(0).contains(" is 25 h overdue"));
}

}  // namespace
}  // namespace ovid::app
