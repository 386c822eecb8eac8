// What a node does whose disk fails: it ends, says why, and the next process has every value that
// was durable. The nodes run the echo, which numbers its answers.

#include <memory>
#include <string>

#include "scripted_world.hpp"
#include <gtest/gtest.h>

#include "agents/kinds/agents/echo.hpp"

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

std::vector<node::Hosted> make_echo(base::NodeId) {
  return node::alone("echo", std::make_unique<agents::Echo>());
}

std::string trace(std::string_view scenario) {
  return trace_of(scenario, 2, 10s, make_echo);
}

TEST(APowerCut, LosesNothingThatWasAnswered) {
  EXPECT_EQ(said_in(trace("t=1 line 0 a\n"
                          "t=2 line 0 b\n"
                          "t=3 power_cut 0 for_ms=100\n"
                          "t=4 line 0 c\n")),
            "0: 1 a\n0: 2 b\n0: 3 c\n");
}

TEST(ADiskWhoseSyncsFail, EndsItsNodeWithTheReason) {
  const std::string seen = trace(
      "t=1 line 0 a\n"
      "t=2 disk_error 0 for_ms=1000\n"
      "t=2.1 line 0 never answered\n"
      "t=4 restart 0\n"
      "t=5 line 1 not concerned\n");
  EXPECT_EQ(said_in(seen), "0: 1 a\n1: 1 not concerned\n");
  EXPECT_NE(seen.find("node 0 exits on a disk failure: sync 0000000001.log: Input/output error\n"),
            std::string::npos)
      << seen;
}

TEST(ADiskThatIsSlow, DelaysAnswersThatDependOnIt) {
  const std::string seen = trace(
      "t=1 disk_slow 0 by_ms=500 for_ms=2000\n"
      "t=2 line 0 a\n");
  EXPECT_NE(seen.find("2.5000"), std::string::npos) << seen;
}

}  // namespace
}  // namespace ovid::sim
