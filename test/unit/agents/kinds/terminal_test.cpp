#include "agents/kinds/agents/terminal.hpp"

#include "steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

const agent::Event kClientIsHere = agent::Reach{{1}, 1};

agent::Event person_says(std::string_view text) {
  return agent::Line{agent::kTerminal, text};
}
agent::Event client_says(std::string_view text) {
  return agent::Delivery{{1}, text};
}

TEST(Terminal, GivesItsClientOneRequestAtATime) {
  Terminal terminal;
  EXPECT_EQ(after(terminal, person_says("put a 1")), Done{});
  EXPECT_EQ(after(terminal, kClientIsHere), Done{"send route 1: put a 1"});
  EXPECT_EQ(after(terminal, {person_says("get a"), person_says("")}), Done{});
  EXPECT_EQ(after(terminal, client_says("ok")), (Done{"reply 0: ok ", "send route 1: get a"}));
  EXPECT_EQ(after(terminal, client_says("1")), Done{"reply 0: 1 "});
  EXPECT_EQ(after(terminal, client_says("1")), Done{});
}

TEST(Terminal, TheNodeEndsWithTheInputOnceEverythingIsAnswered) {
  Terminal terminal;
  after(terminal, {kClientIsHere, person_says("put a 1"), person_says("get a")});
  EXPECT_EQ(after(terminal, agent::ClientGone{agent::kTerminal}), Done{});
  EXPECT_EQ(after(terminal, client_says("ok")), (Done{"reply 0: ok ", "send route 1: get a"}));
  EXPECT_EQ(after(terminal, client_says("1")), (Done{"reply 0: 1 ", "crash when sent"}));
}

TEST(Terminal, ARequestWhoseClientIsLostIsNotRepeated) {
  Terminal terminal;
  after(terminal, {kClientIsHere, person_says("put a 1"), person_says("get a")});
  EXPECT_EQ(after(terminal, agent::Reach{{1}, 0}),
            Done{"reply 0: the client was lost: nobody knows what became of \"put a 1\" "});
  EXPECT_EQ(after(terminal, kClientIsHere), Done{"send route 1: get a"});
}

}  // namespace
}  // namespace ovid::agents
