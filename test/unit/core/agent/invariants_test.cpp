#include "ovid/agent/invariants.hpp"

#include <string>

#include <gtest/gtest.h>

namespace ovid::agent {
namespace {

class ListingChecker final : public InvariantChecker {
 public:
  std::string calls;

 private:
  void before_step(std::uint16_t agent) override { calls += std::to_string(agent); }
  void on_event(const Event& input) override { calls += ", " + text_of(input); }
  void on_effect(const Effect& output) override { calls += ", " + text_of(output); }
  void after_step() override { calls += ", step"; }
  void after_faults() override { calls += ", faults"; }
  void after_run() override {
    report_violation("first");
    report_violation("second");
  }
};

TEST(AnInvariantChecker, ReceivesEachCallOfItsHostAndKeepsTheFirstViolation) {
  ListingChecker checker;
  Promises& hosted = checker;
  const Event input = Timer{{3}};
  const Effect output = Append{"x"};
  hosted.turn_of(7);
  hosted.event(input);
  hosted.effect(output);
  hosted.stepped();
  hosted.calm();
  EXPECT_EQ(checker.calls, "7, " + text_of(input) + ", " + text_of(output) + ", step, faults");
  EXPECT_EQ(hosted.violation(), std::nullopt);
  hosted.finish();
  EXPECT_EQ(hosted.violation(), "first");
}

}  // namespace
}  // namespace ovid::agent
