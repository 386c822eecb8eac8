#include "agents/kinds/agents/chat.hpp"

#include "steps.hpp"
#include <gtest/gtest.h>

#include "agents/kinds/agents/dummy.hpp"

namespace ovid::agents {
namespace {

const agent::Event kEnd = agent::ClientGone{agent::kTerminal};

agent::Event typed(std::string_view text) {
  return agent::Line{agent::kTerminal, text};
}
agent::Event got(std::string_view text) {
  return agent::Delivery{{100}, text};
}

class ChatTest : public testing::Test {
 protected:
  Chat alice_{"alice", {{20}, {30}}};
};

TEST(Dummy, ShowsTheFirstWordAsTheSender) {
  Dummy dummy;
  EXPECT_EQ(after(dummy, got("alice hello there")), Done{"reply 0: alice > hello there "});
  EXPECT_EQ(after(dummy, typed("hello")), Done{});
}

TEST_F(ChatTest, WhatIsTypedWaitsUntilAllContactsAreThere) {
  EXPECT_EQ(after(alice_, agent::Start{}), Done{"timer 1: 3000..3000 ms"});
  EXPECT_EQ(after(alice_, agent::Reach{{20}, 1}), Done{"send route 20:  20 alice"});
  EXPECT_EQ(after(alice_, typed("hello there")), Done{});
  EXPECT_EQ(after(alice_, agent::Reach{{30}, 1}), Done{"send route 30:  30 alice"});
  after(alice_, got(" 20 alice bob"));
  EXPECT_EQ(after(alice_, got(" 30 alice charles")),
            (Done{"reply 0: charles is here ", "send route 20: alice hello there",
                  "send route 30: alice hello there"}));
  EXPECT_EQ(after(alice_, typed("again")),
            (Done{"send route 20: alice again", "send route 30: alice again"}));
}

TEST_F(ChatTest, AfterThreeSecondsNobodyIsWaitedFor) {
  after(alice_, {agent::Reach{{20}, 1}, typed("hello")});
  EXPECT_EQ(after(alice_, agent::Timer{{1}}),
            (Done{"send route 20: alice hello", "reply 0: 30 is not here and does not get that "}));
}

TEST_F(ChatTest, ContactsIntroduceThemselvesByName) {
  Chat bob("bob", {{10}, {40}});
  EXPECT_EQ(after(bob, got(" 20 alice")),
            (Done{"send route 10:  20 alice bob", "send route 40:  20 alice bob"}));
  after(alice_, agent::Reach{{20}, 1});
  EXPECT_EQ(after(alice_, got(" 20 alice bob")), Done{"reply 0: bob is here "});
  EXPECT_EQ(after(alice_, got(" 20 charles bob")), Done{});
  EXPECT_EQ(after(alice_, got("bob hi")), Done{"reply 0: bob > hi "});
  EXPECT_EQ(after(alice_, agent::Reach{{20}, 0}), Done{"reply 0: bob has left "});
}

TEST_F(ChatTest, TheNodeEndsWithTheInputOnceEverythingWasSaid) {
  Chat alice("alice", {{20}});
  EXPECT_EQ(after(alice, {agent::Reach{{20}, 1}, typed("bye"), kEnd}),
            Done{"send route 20:  20 alice"});
  EXPECT_EQ(after(alice, got(" 20 alice bob")),
            (Done{"reply 0: bob is here ", "send route 20: alice bye", "crash when sent"}));
}

TEST_F(ChatTest, AnyBytesAreHarmless) {
  for (const std::string_view text : {"", " ", "  ", " x", " 99999 alice bob", " 21 alice bob"})
    after(alice_, got(text));
  EXPECT_EQ(after(alice_, got("word")), Done{"reply 0: word >  "});
}

}  // namespace
}  // namespace ovid::agents
