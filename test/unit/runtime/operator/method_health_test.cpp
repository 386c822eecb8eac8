#include "runtime/operator/method_health.hpp"

#include <chrono>

#include "metered_grid.hpp"
#include <gtest/gtest.h>

namespace ovid::app {
namespace {

class MethodVerdict : public testing::Test, public MeteredGrid {
 protected:
  using State = MethodHealth::State;

  MethodHealth method() const { return review_methods(survey()).at(0); }
  void call_each(int keys, const std::string& reply) {
    for (int key = 0; key < keys; ++key) call(key, reply);
  }
};

TEST_F(MethodVerdict, FailuresThroughSeveralBoxesAddUp) {
  call_each(50, "ok 1");
  call_each(5, "failed first");
  EXPECT_EQ(method().state, State::Working);
  call(5, "failed last\n\x1b[0m");
  now += std::chrono::seconds(3);
  EXPECT_TRUE(method().is_problem());
  EXPECT_EQ(complaint_about(method()),
            R"(Order.place of shop keeps failing; its latest error, 3 s ago: last\n\x1b[0m)");
  EXPECT_EQ(method().counts.outcomes.at(0), 50U);
}

TEST_F(MethodVerdict, AnOccasionalSuccessOrAPollHidesNoFailure) {
  call_each(10, "failed x");
  for (int key = 0; key < 100; ++key) {
    call(key, key % 4 == 0 ? "ok 1" : "failed x");
    call_each(10, "not-yet ");
    ASSERT_EQ(method().state, State::Failing) << key;
  }
}

TEST_F(MethodVerdict, TheBadLuckOfAClientIsNoProblem) {
  for (const char* reply : {"invalid x", "refused x", "conflict x", "unavailable x"}) {
    call_each(30, reply);
    EXPECT_EQ(method().state, State::Working) << reply;
  }
  for (int key = 0; key < 100; ++key) {
    call(key, key % 4 == 0 ? "failed x" : "ok 1");
    for (int retry = 0; retry < 30; ++retry) call(1000, "failed x");
    ASSERT_EQ(method().state, State::Working) << key;
  }
}

TEST_F(MethodVerdict, AMethodThatFailsForItsOnlyEntitiesIsSuspect) {
  call_each(2, "ok 1");
  for (int retry = 0; retry < 50; ++retry) call_each(2, "failed x");
  EXPECT_EQ(method().state, State::Suspect);
  EXPECT_FALSE(method().is_problem());
  call(0, "ok 1");
  EXPECT_EQ(method().state, State::Working);
}

TEST_F(MethodVerdict, AHangCountsOnlyWhileItsBoxLeads) {
  call(0, "ok 1");
  hanging = {0};
  EXPECT_TRUE(method().is_hanging);
  EXPECT_EQ(method().state, State::Failing);
  replica(0).leads = false;
  replica(1).leads = true;
  EXPECT_EQ(method().state, State::Working);
  hanging = {0, 1};
  EXPECT_EQ(method().state, State::Failing);
  hanging = {0};  // An operator resets the breakers, which reaches only the new leader.
  EXPECT_FALSE(method().is_hanging);
  EXPECT_EQ(method().state, State::Working);
}

TEST_F(MethodVerdict, TheProblemEndsWithSuccessesOrWithTime) {
  call_each(100, "failed x");
  call_each(4, "ok 1");
  EXPECT_EQ(method().state, State::Failing);
  call(0, "ok 1");
  EXPECT_EQ(method().state, State::Working);
  call_each(100, "failed x");
  now += kJudgedRunAgeMax - std::chrono::seconds(1);
  EXPECT_EQ(method().state, State::Failing);
  now += std::chrono::seconds(1);
  EXPECT_EQ(method().state, State::Working);
  EXPECT_EQ(method().error, "x");
}

TEST_F(MethodVerdict, AFailoverDoesNotEndTheProblem) {
  call_each(30, "failed x");
  replica(0).leads = false;
  EXPECT_TRUE(method().is_problem());
  replica(1).leads = true;
  EXPECT_TRUE(method().is_problem());
}

TEST_F(MethodVerdict, ARepairCanBeRolledOutAndEndsTheProblem) {
  call_each(30, "failed x");
  restart(1, 2);
  EXPECT_EQ(method().state, State::Failing);
  EXPECT_FALSE(method().is_problem());
  restart(0, 2);
  replica(0).code.logged = 2;
  EXPECT_EQ(method().state, State::Working);
  // A box that still has the old code is no reason to go on with a release that fails too.
  call_each(6, "failed x");
  EXPECT_TRUE(method().is_problem());
}

TEST_F(MethodVerdict, ARepairWithoutANewVersionDoesToo) {
  call_each(30, "failed x");
  replica(1).code.hash = 5;
  EXPECT_FALSE(method().is_problem());
  replica(0).code.hash = 5;
  EXPECT_EQ(method().state, State::Working);
}

}  // namespace
}  // namespace ovid::app
