#include "agents/kinds/agents/echo.hpp"

#include <string_view>
#include <vector>

#include "steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

TEST(Echo, CountsWhatItAnswersAndKeepsTheCount) {
  Echo echo;
  EXPECT_EQ(after(echo, agent::Start{{}, 1, agent::Recovered{}}), Done{});
  EXPECT_EQ(after(echo, agent::Line{{7}, "hello"}),
            (Done{"append: 1", "timer 1: 1000..1000 ms", "reply 7: 1 hello "}));
  EXPECT_EQ(after(echo, agent::Timer{{1}}), (Done{"checkpoint: 1"}));
}

TEST(Echo, ContinuesFromItsCheckpointAndWhatWasAppendedAfterIt) {
  Echo echo;
  const std::vector<std::string_view> appended{"1", "1"};
  after(echo, agent::Start{{}, 1, agent::Recovered{"40", appended}});
  EXPECT_EQ(after(echo, agent::Line{{7}, "hello"}).back(), "reply 7: 43 hello ");
}

TEST(Echo, AnswersMessagesToWhoeverItsRouteLeadsTo) {
  Echo echo;
  after(echo, agent::Start{{}, 1, agent::Recovered{}});
  EXPECT_EQ(after(echo, agent::Delivery{{1}, "hello"}).back(), "send route 1: 1 hello");
}

}  // namespace
}  // namespace ovid::agents
