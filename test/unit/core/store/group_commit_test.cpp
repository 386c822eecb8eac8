// Which values go to the disk together, and when.

#include "core/store/group_commit.hpp"

#include <string>
#include <variant>

#include <gtest/gtest.h>

#include "core/store/recovery.hpp"

namespace ovid::store {
namespace {

constexpr AgentNumber kAgent{1};

class AGroupCommit : public testing::Test {
 protected:
  static Log log() {
    auto opened = open({"grid", 1, 0, "agent"}, {}, Settings{}, 7);
    return std::move(std::get<Opened>(opened).log);
  }
  void append(int values) {
    for (int i = 0; i < values; ++i) commit_.append(kAgent, "value");
  }
  bool has_plan() {
    const auto work = commit_.next_work({});
    return work && std::holds_alternative<Plan>(*work);
  }
  /// "<sync>: <values>"
  std::string finished() {
    const auto synced = commit_.plan_done({});
    return synced ? std::to_string(synced->number) + ": " + std::to_string(synced->values) : "";
  }

  GroupCommit commit_{log(), {}};
};

TEST_F(AGroupCommit, GivesTheDiskNothingBeforeASync) {
  EXPECT_FALSE(commit_.next_work({}));
  append(2);
  EXPECT_FALSE(commit_.next_work({}));
  EXPECT_EQ(commit_.unsynced(), 2u);
  commit_.sync(1);
  ASSERT_TRUE(has_plan());
  EXPECT_EQ(commit_.under_way(), 2u);
  EXPECT_EQ(finished(), "1: 2");
  EXPECT_EQ(commit_.unsynced(), 0u);
  EXPECT_FALSE(commit_.next_work({}));
}

TEST_F(AGroupCommit, MakesOnePlanOfAllThatGathersWhileTheDiskIsBusy) {
  append(1);
  commit_.sync(1);
  ASSERT_TRUE(has_plan());
  append(2);
  commit_.sync(2);
  append(3);
  commit_.sync(3);
  EXPECT_FALSE(commit_.next_work({}));
  EXPECT_EQ(finished(), "1: 1");
  ASSERT_TRUE(has_plan());
  EXPECT_EQ(finished(), "3: 5");
}

TEST_F(AGroupCommit, WaitsForTheEndOfATurnWhoseValuesMayStillBeLost) {
  append(1);
  commit_.sync(1);
  ASSERT_TRUE(has_plan());
  append(1);
  commit_.sync(2);
  append(1);
  EXPECT_EQ(finished(), "1: 1");
  EXPECT_FALSE(commit_.next_work({}));
  commit_.sync(3);
  ASSERT_TRUE(has_plan());
  EXPECT_EQ(finished(), "3: 2");
}

}  // namespace
}  // namespace ovid::store
