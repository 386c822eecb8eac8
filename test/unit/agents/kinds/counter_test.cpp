#include "agents/kinds/agents/counter.hpp"

#include "steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

agent::Event received(std::string_view text) {
  return agent::Delivery{{1}, text};
}

TEST(Counter, KeepsTheSumBeforeItTellsIt) {
  Counter counter;
  after(counter, agent::Start{{}, 1, agent::Recovered{}});
  EXPECT_EQ(after(counter, received("5")), (Done{"checkpoint: 5", "send route 1: 5"}));
  EXPECT_EQ(after(counter, received("-2")), (Done{"checkpoint: 3", "send route 1: 3"}));
  EXPECT_EQ(after(counter, received("five")), Done{"send route 1: that is no number"});
}

TEST(Counter, GoesOnAfterACrash) {
  Counter counter;
  after(counter, agent::Start{{}, 1, agent::Recovered{"3", {}}});
  EXPECT_EQ(after(counter, received("1")).back(), "send route 1: 4");
}

}  // namespace
}  // namespace ovid::agents
