#include "agents/legacy_json/kvs/store_client.hpp"

#include "../kinds/steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

agent::Event requested(std::string_view text) {
  return agent::Delivery{{1}, text};
}
agent::Event answered(std::string_view text) {
  return agent::Delivery{{2}, text};
}

class StoreClientTest : public testing::Test {
 protected:
  /// After the store has said that this client's last write was its seventh.
  void begin() {
    after(client_, {requested("get a"), answered("0 7"), answered("1000000 ok"),
                    answered("1000001 value 1")});
  }

  StoreClient client_{200};
};

TEST_F(StoreClientTest, AsksForTheLastNumberFirst) {
  EXPECT_EQ(after(client_, requested("put a b c")),
            (Done{"send one of route 2: 200 0", "timer 1: 200..300 ms"}));
  EXPECT_EQ(after(client_, answered("0 7")),
            (Done{"send one of route 2: 200 1000000 begin", "timer 1: 200..300 ms"}));
  EXPECT_EQ(after(client_, answered("1000000 ok")),
            (Done{"cancel 1", "note debug: asks 1000001: put a b c",
                  "send one of route 2: 200 1000001 put a b c", "timer 1: 200..300 ms"}));
  EXPECT_EQ(after(client_, answered("1000001 ok")),
            (Done{"note debug: told 1000001: ok", "send route 1: ok", "cancel 1"}));
}

TEST_F(StoreClientTest, ARequestIsRepeatedWithGrowingPausesUntilItIsAnswered) {
  begin();
  EXPECT_EQ(after(client_, requested("put a 2")).back(), "timer 1: 200..300 ms");
  EXPECT_EQ(after(client_, agent::Timer{{1}}),
            (Done{"send one of route 2: 200 1000002 put a 2", "timer 1: 400..600 ms"}));
  EXPECT_EQ(after(client_, agent::Reach{{2}, 1}).back(), "timer 1: 800..1200 ms");
  for (int i = 0; i < 5; ++i) after(client_, agent::Timer{{1}});
  EXPECT_EQ(after(client_, agent::Timer{{1}}).back(), "timer 1: 3200..4800 ms");
}

TEST_F(StoreClientTest, OnlyTheAnswerToTheRequestCounts) {
  begin();
  EXPECT_EQ(after(client_, answered("1000001 value 1")), Done{});
  after(client_, requested("get b"));
  for (const std::string_view text : {"1000001 value 1", "1000003 ok", "0 7", "", "x y"})
    EXPECT_EQ(after(client_, answered(text)), Done{}) << text;
  EXPECT_EQ(after(client_, answered("1000002 none")),
            (Done{"note debug: told 1000002: none", "send route 1: No such entry", "cancel 1"}));
}

TEST_F(StoreClientTest, AnswersNobodyWhoHasLeft) {
  begin();
  for (const std::string_view text : {"put a 1", "get a", "get b"}) after(client_, requested(text));
  after(client_, agent::Reach{{1}, 0});
  after(client_, agent::Reach{{1}, 1});
  after(client_, requested("get c"));
  EXPECT_EQ(after(client_, answered("1000002 ok")),
            (Done{"note debug: told 1000002: ok", "cancel 1", "note debug: asks 1000003: get c",
                  "send one of route 2: 200 1000003 get c", "timer 1: 200..300 ms"}));
  EXPECT_EQ(after(client_, answered("1000003 none")),
            (Done{"note debug: told 1000003: none", "send route 1: No such entry", "cancel 1"}));
}

TEST_F(StoreClientTest, WhatIsNoRequestIsAnsweredAtOnce) {
  EXPECT_EQ(after(client_, requested("put a")), Done{"send route 1: usage: put <key> <value>"});
  EXPECT_EQ(after(client_, requested("get a b")), Done{"send route 1: usage: get <key>"});
  EXPECT_EQ(after(client_, requested("cas a b")),
            Done{"send route 1: usage: cas <key> <old> <new>"});
  EXPECT_EQ(after(client_, requested("quit")),
            Done{"send route 1: unknown: quit; there are put, get, delete, list and cas"});
}

TEST_F(StoreClientTest, StaysWithTheServerThatAnswered) {
  const auto server_asked = [this](const agent::Event& event) {
    agent::Recorder done;
    client_.step(event, done);
    return std::get<agent::OneOf>(std::get<agent::Send>(done.take().rbegin()[1]).to).turn;
  };
  begin();
  EXPECT_EQ(server_asked(requested("put a 1")), 0U);
  EXPECT_EQ(server_asked(agent::Timer{{1}}), 1U);
  after(client_, answered("1000002 ok"));
  EXPECT_EQ(server_asked(requested("put a 2")), 1U);
}

}  // namespace
}  // namespace ovid::agents
