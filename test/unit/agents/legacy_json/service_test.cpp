// A replicated service, step by step.

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/legacy_json/replication/replica.hpp"
#include "labs/paxos/client.hpp"
#include "labs/paxos/controller.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::paxos {
namespace {

using Texts = std::vector<std::string>;

/// Steps return what the agent does, without its timers.
Texts step(agent::Agent& agent, const agent::Event& event) {
  agent::Recorder done;
  agent.step(event, done);
  Texts texts = done.take_texts();
  std::erase_if(texts, [](const std::string& each) {
    return each.starts_with("timer") || each.starts_with("cancel");
  });
  return texts;
}

agent::Delivery from(std::uint16_t port, std::string_view text) {
  return {{port}, text};
}

constexpr std::uint16_t kReplicas = 1;
constexpr std::uint16_t kClients = 2;
constexpr std::uint16_t kController = 9;

class Service : public testing::Test {
 protected:
  /// Replica 1 of three.
  explicit Service(std::optional<agent::VirtualId> service = {})
      : replica({{1}, {{1}, {2}, {3}}, {}, service}) {
    step(replica, agent::Start{{}, 3, agent::Recovered{}, {11}});
    hears("2 hello 0 1 1 0 2 22 3 0");
    hears("3 hello 0 1 1 0 2 0 3 33");
  }
  Texts hears(std::string_view message) { return step(replica, from(kReplicas, message)); }
  Texts rings(Alarm alarm) {
    return step(replica, agent::Timer{{static_cast<std::uint32_t>(alarm)}});
  }
  void lead() {
    rings(Alarm::Lead);
    hears("1 p1b 1.1 1.1 0");
    hears("2 p1b 1.1 1.1 0");
  }

  Replica replica;
};

TEST_F(Service, FollowerPassesRequestsOn) {
  hears("3 heartbeat 4.3 1 1");
  EXPECT_EQ(step(replica, from(kClients, "100 1 a")),
            (Texts{"send route 3: 1 request 10:7:100 1 a "}));
  // The next leader may not have heard of it.
  EXPECT_EQ(hears("2 heartbeat 5.2 1 1"), (Texts{"send route 2: 1 request 10:7:100 1 a "}));
  EXPECT_EQ(hears("2 decision 1 10:7:100 1 a "), (Texts{"send route 100: committed 100 1"}));
}

TEST_F(Service, LeaderPutsWaitingRequestsIntoOneSlot) {
  lead();
  for (int client = 100; client < 108; ++client)
    EXPECT_EQ(step(replica, from(kClients, std::to_string(client) + " 1 a")).size(), 3U);
  EXPECT_EQ(step(replica, from(kClients, "108 1 b")), Texts());
  EXPECT_EQ(step(replica, from(kClients, "109 1 c")), Texts());
  hears("1 p2b 1.1 1.1 1");
  EXPECT_EQ(hears("2 p2b 1.1 1.1 1"), (Texts{"send route 1: 1 p2a 1.1 9 20:7:108 1 b 7:109 1 c ",
                                             "send route 2: 1 p2a 1.1 9 20:7:108 1 b 7:109 1 c ",
                                             "send route 100: committed 100 1"}));
}

TEST_F(Service, FollowersHearOfDecisionsNowAndThen) {
  lead();
  step(replica, from(kClients, "100 1 a"));
  hears("1 p2b 1.1 1.1 1");
  EXPECT_EQ(hears("2 p2b 1.1 1.1 1"), (Texts{"send route 100: committed 100 1"}));
  const Texts told{"send route 2: 1 decision 1 10:7:100 1 a ",
                   "send route 3: 1 decision 1 10:7:100 1 a "};
  EXPECT_EQ(rings(Alarm::Rest), told);
  EXPECT_EQ(rings(Alarm::Rest), Texts());
}

TEST_F(Service, TheMajorityIsAskedThatHasAnsweredFirst) {
  lead();
  const auto asks = [&](int number) {
    std::string asked;
    for (const std::string& each : step(replica, from(kClients, fmt::format("100 {} a", number))))
      if (each.find(fmt::format("p2a 1.1 {} ", number)) != std::string::npos) asked += each[11];
    return asked;
  };
  const auto accept = [&](int slot, const std::string& who) {
    for (const char each : who) hears(fmt::format("{} p2b 1.1 1.1 {}", each, slot));
    rings(Alarm::Rest);
  };
  EXPECT_EQ(asks(1), "123");
  accept(1, "12");
  EXPECT_EQ(asks(2), "12");
  hears("1 p2b 1.1 1.1 2");
  EXPECT_EQ(rings(Alarm::Rest), Texts()) << "replica 2 may just have been asked";
  EXPECT_EQ(rings(Alarm::Rest), (Texts{"send route 3: 1 p2a 1.1 2 10:7:100 2 a "}));
  accept(2, "3");
  EXPECT_EQ(asks(3), "13");
  accept(3, "13");
  rings(Alarm::Lead);  // a heartbeat
  EXPECT_EQ(asks(4), "123") << "another majority may be faster now";
}

TEST_F(Service, ADecisionIsToldAfterThoseBeforeIt) {
  lead();
  step(replica, from(kClients, "100 1 a"));
  hears("1 p2b 1.1 1.1 1");
  hears("2 p2b 1.1 1.1 1");
  hears("2 request 10:7:101 1 b ");
  hears("1 p2b 1.1 1.1 2");
  EXPECT_EQ(hears("2 p2b 1.1 1.1 2"), (Texts{"send route 2: 1 decision 1 10:7:100 1 a ",
                                             "send route 3: 1 decision 1 10:7:100 1 a ",
                                             "send route 2: 1 decision 2 10:7:101 1 b ",
                                             "send route 3: 1 decision 2 10:7:101 1 b "}));
}

TEST_F(Service, DecisionIsToldAtOnceIfFollowersHaveClients) {
  lead();
  hears("2 request 10:7:100 1 a ");
  hears("1 p2b 1.1 1.1 1");
  EXPECT_EQ(hears("2 p2b 1.1 1.1 1"), (Texts{"send route 2: 1 decision 1 10:7:100 1 a ",
                                             "send route 3: 1 decision 1 10:7:100 1 a "}));
}

/// A replica that is not asked to accept anything hears of much before it has to write something.
TEST_F(Service, WhatItOnlyHearsOfIsKeptBeforeItIsTooMuchForOneValue) {
  constexpr std::size_t kSlots = 100;
  const std::string command(4096, 'x');
  std::size_t kept = 0;
  std::size_t largest = 0;
  for (std::size_t slot = 1; slot <= kSlots; ++slot) {
    agent::Recorder done;
    replica.step(from(kReplicas, fmt::format("2 decision {} {}:{}", slot, command.size(), command)),
                 done);
    for (const agent::Effect& each : done.take())
      if (const auto* value = std::get_if<agent::Append>(&each)) {
        kept += value->value.size();
        largest = std::max(largest, value->value.size());
      }
  }
  EXPECT_GT(kept, kSlots * command.size() - 2 * kPageBytes);
  EXPECT_LT(largest, 2 * kPageBytes);
}

TEST_F(Service, ALargeCommandIsRetransmittedLater) {
  lead();
  agent::Recorder done;
  replica.step(from(kClients, "100 1 " + std::string(1 << 20, 'x')), done);
  EXPECT_EQ(done.take_texts().back(), "timer 1: 1010..1060 ms");
}

TEST_F(Service, LogHasEachRequestOnce) {
  hears("2 decision 1 10:7:100 1 a ");
  hears("2 decision 2 0:");
  hears("2 decision 3 10:7:100 1 a ");
  hears("2 decision 4 10:7:101 1 b ");
  agent::Recorder done;
  replica.step(from(kController, "dump"), done);
  EXPECT_EQ(done.take(), (std::vector<agent::Effect>{agent::Reply{
                             agent::kTerminal, "100, 1 : 'a'\nhole\n101, 1 : 'b'\n"}}));
}

TEST_F(Service, ANumberThatAnEarlierLifeOfAClientHasUsedIsNotTakenForAnother) {
  hears("2 decision 1 10:7:100 1 a ");
  EXPECT_EQ(step(replica, from(kClients, "100 1 a")), (Texts{"send route 100: committed 100 1"}));
  EXPECT_EQ(step(replica, from(kClients, "100 1 b")), (Texts{"send route 100: last 100 1"}));
}

TEST_F(Service, WhoeverAsksForMoreThanOneKnowsIsAskedInTurn) {
  EXPECT_EQ(hears("2 ask 5 0"), (Texts{"send route 2: 1 told 0 1"}));
  EXPECT_EQ(rings(Alarm::Gap), (Texts{"send route 2: 1 ask 1 0", "send route 3: 1 ask 1 0"}));
}

TEST_F(Service, SkippedSlotStaysEmpty) {
  lead();
  step(replica, from(kController, "skip 1"));
  EXPECT_EQ(step(replica, from(kClients, "100 1 a")).front(), "send route 1: 1 p2a 1.1 1 0:");
}

TEST_F(Service, SlotThatAnotherReplicaSkipsStaysEmptyToo) {
  EXPECT_EQ(step(replica, from(kController, "skip 2")),
            (Texts{"send route 2: 1 leave-out 2", "send route 3: 1 leave-out 2"}));
  lead();
  hears("2 leave-out 1");
  EXPECT_EQ(step(replica, from(kClients, "100 1 a")).front(), "send route 1: 1 p2a 1.1 1 0:");
}

class StoreBehind : public Service {
 protected:
  StoreBehind() : Service(agent::VirtualId{30}) {}
};

TEST_F(StoreBehind, RequestsAreCarriedOutOneAfterTheOther) {
  step(replica, from(kClients, "100 3 put a 1"));
  EXPECT_EQ(hears("2 decision 1 17:13:100 3 put a 1 "), (Texts{"send route 30: 100 0"}));
  EXPECT_EQ(hears("2 decision 2 15:11:101 8 get a "), Texts());
  EXPECT_EQ(step(replica, from(100, "0 2")), (Texts{"send route 30: 100 3 put a 1"}));
  EXPECT_EQ(step(replica, from(100, "3 ok")),
            (Texts{"send route 30: 101 0", "send route 100: 3 ok"}));
  // It was carried out before a crash, and the client has gone on since.
  EXPECT_EQ(step(replica, from(101, "0 9")), Texts());
}

TEST_F(StoreBehind, WhatHasComeTogetherIsCarriedOutTogether) {
  for (const char* client : {"100", "101", "102"}) {
    hears(fmt::format("2 decision {} 10:7:{} 1 a ", client[2] - '0' + 1, client));
    step(replica, from(static_cast<std::uint16_t>(std::stoi(client)), "0 0"));
    if (client[2] != '2')
      step(replica, from(static_cast<std::uint16_t>(std::stoi(client)), "1 ok"));
  }
  // 102 is under way.
  hears("2 decision 4 20:7:100 2 b 7:101 2 b ");
  hears("2 decision 5 10:7:100 3 c ");
  EXPECT_EQ(step(replica, from(102, "1 ok")), (Texts{"send route 30: 100 2 b 101 2 b"}));
  EXPECT_EQ(step(replica, from(100, "2 ok")), Texts());
  EXPECT_EQ(step(replica, from(101, "2 ok")), (Texts{"send route 30: 100 3 c"}));
}

TEST_F(StoreBehind, WhatAllHaveKeptAndCarriedOutIsForgotten) {
  constexpr int kSlots = 2000;
  const std::string value(4096, 'x');
  std::size_t bytes = 0;  // on the disk
  const auto keep = [&](const agent::Event& event) {
    agent::Recorder done;
    replica.step(event, done);
    for (const agent::Effect& each : done.take()) {
      if (const auto* all = std::get_if<agent::Checkpoint>(&each)) bytes = all->value.size();
      if (const auto* more = std::get_if<agent::Append>(&each)) bytes += more->value.size();
    }
  };
  const auto hear_about = [&](const std::string& what) { keep(from(kReplicas, "2 " + what)); };
  for (int slot = 1; slot <= kSlots; ++slot) {
    const std::string request = fmt::format("100 {} put a {}", slot, value);
    const std::string command = fmt::format("{}:{} ", request.size(), request);
    hear_about(fmt::format("p2a 4.2 {} {}:{}", slot, command.size(), command));
    hear_about(fmt::format("decision {} {}:{}", slot, command.size(), command));
    if (slot == 1) keep(from(100, "0 0"));
    keep(from(100, fmt::format("{} ok", slot)));
    if (slot % 100 == 0) hear_about(fmt::format("heartbeat 4.2 {} {}", slot + 1, slot - 99));
  }
  EXPECT_LT(bytes, kSlots * value.size() / 2);
  EXPECT_TRUE(hears("2 ask 1 0")
                  .front()
                  .starts_with(fmt::format("send route 2: 1 told 0 {} 1901 ", kSlots + 1)));
}

TEST(Client, GoesOnWhereItWasAndAsksSomebodyElseInTheEnd) {
  Client client(100, {1, 2}, Client::Mode::Manual);
  EXPECT_EQ(step(client, agent::Start{}), (Texts{"send route 1: 100 0"}));
  EXPECT_EQ(step(client, from(kController, "issue a b")), Texts());
  EXPECT_EQ(step(client, from(1, "last 100 6")), (Texts{"send route 1: 100 7 a b"}));
  EXPECT_EQ(step(client, agent::Timer{{1}}), (Texts{"send route 2: 100 7 a b"}));
  EXPECT_EQ(step(client, agent::Reach{{2}, 0}), (Texts{"send route 1: 100 7 a b"}));
  EXPECT_EQ(step(client, from(1, "committed 100 7")), (Texts{"note info: committed 7: a b"}));
  EXPECT_EQ(step(client, from(1, "committed 100 7")), Texts());
  EXPECT_EQ(step(client, from(kController, "issue c")), (Texts{"send route 1: 100 8 c"}));
  EXPECT_EQ(step(client, from(1, "last 100 8")), (Texts{"send route 1: 100 9 c"}));
}

TEST(Client, DoesNotTakeALateReplyToItsQueryForAConflict) {
  Client client(100, {1, 2}, Client::Mode::Manual);
  step(client, agent::Start{});
  EXPECT_EQ(step(client, agent::Timer{{1}}), (Texts{"send route 2: 100 0"}));
  step(client, from(kController, "issue a"));
  EXPECT_EQ(step(client, from(1, "last 100 0")), (Texts{"send route 2: 100 1 a"}));
  EXPECT_EQ(step(client, from(1, "last 100 1")), (Texts{"send route 2: 100 1 a"}));
  EXPECT_EQ(step(client, from(1, "committed 100 1")), (Texts{"note info: committed 1: a"}));
  // Two queries explain one late reply, but not two.
  EXPECT_EQ(step(client, from(kController, "issue b")), (Texts{"send route 2: 100 2 b"}));
  EXPECT_EQ(step(client, from(1, "last 100 2")), (Texts{"send route 2: 100 2 b"}));
  EXPECT_EQ(step(client, from(1, "last 100 2")), (Texts{"send route 2: 100 3 b"}));
}

TEST(Controller, PassesCommandsOn) {
  Controller controller({1, 2}, {100});
  const auto types = [&](std::string_view line) {
    return step(controller, agent::Line{agent::kTerminal, line});
  };
  EXPECT_EQ(types("req 100 a b"), Texts());  // until the client is up
  EXPECT_EQ(step(controller, agent::Reach{{100}, 1}), (Texts{"send route 100: issue a b"}));
  EXPECT_EQ(types("req 100 c"), (Texts{"send route 100: issue c"}));
  step(controller, agent::Reach{{2}, 1});
  EXPECT_EQ(types("skip 2 17"), (Texts{"send route 2: skip 17"}));
  EXPECT_EQ(types("kill 5002"), (Texts{"send route 2: kill"}));
  EXPECT_EQ(types("kill 8100"), (Texts{"send route 100: kill"}));
  EXPECT_EQ(types("dump").size(), 3U);
  EXPECT_EQ(types("exit"), (Texts{"crash when sent"}));
  EXPECT_TRUE(types("skip 3 1").front().starts_with("reply 0: req CLIENT TEXT"));
}

}  // namespace
}  // namespace ovid::paxos
