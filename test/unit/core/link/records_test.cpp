// What a session promises about records: all of them arrive, once, in order, at the nodes for which
// they were meant. The ledger shows what became of each record.

#include <string>
#include <vector>

#include "grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

using Told = std::vector<std::string>;

class Records : public ::testing::Test {
 protected:
  explicit Records(std::size_t in_flight_max = 1000000) : grid_(3, {}, in_flight_max) {
    grid_.start_all();
    grid_.run(10ms);
  }
  void expect_balance() {
    for (int node = 0; node < 3; ++node)
      for (int peer = 0; peer < 3; ++peer)
        if (peer != node && grid_.running(node)) {
          EXPECT_TRUE(balances(grid_, node, peer)) << node << " for " << peer;
        }
  }
  static Told numbers(int count) {
    Told texts;
    for (int i = 0; i < count; ++i) texts.push_back(std::to_string(i));
    return texts;
  }

  Grid grid_;
};

class FullConnections : public Records {
 protected:
  FullConnections() : Records(2) {}
};

TEST_F(Records, ABroadcastGoesToEverybodyWhoIsUpAndNotToOurselves) {
  grid_.links(0).broadcast("all");
  grid_.run(2ms);
  EXPECT_EQ(grid_[1].heard_from(0), Told{"all"});
  EXPECT_EQ(grid_[2].heard_from(0), Told{"all"});
  EXPECT_EQ(grid_[0].heard_from(0), Told{});
}

TEST_F(Records, ASendGoesToOnePeer) {
  grid_.links(0).send(id(2), "one");
  grid_.run(2ms);
  EXPECT_EQ(grid_[1].heard_from(0), Told{});
  EXPECT_EQ(grid_[2].heard_from(0), Told{"one"});
}

TEST_F(Records, ToAPeerThatIsNotUpHaveNoEffect) {
  grid_.kill(1);
  grid_.run(5ms);
  const link::Ledger before = grid_.links(0).state(id(1)).ledger;
  grid_.links(0).send(id(1), "nobody");
  grid_.links(0).broadcast("only 2");
  grid_.run(5ms);
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger, before);
  EXPECT_EQ(grid_[2].heard_from(0), Told{"only 2"});
}

TEST_F(Records, OfSendAndBroadcastInterleavedArriveInTheirOrder) {
  Told to1;
  Told to2;
  SeededRandom random(5);
  for (int i = 0; i < 2000; ++i) {
    const std::string text = std::to_string(i);
    const std::uint64_t dice = random.next() % 4;
    if (dice != 1) to2.push_back(text);
    if (dice != 2) to1.push_back(text);
    if (dice == 1) grid_.links(0).send(id(1), text);
    if (dice == 2) grid_.links(0).send(id(2), text);
    if (dice == 0 || dice == 3) grid_.links(0).broadcast(text);
    if (i % 100 == 0) grid_.run(1ms);
  }
  grid_.run(3ms);
  EXPECT_EQ(grid_[1].heard_from(0), to1);
  EXPECT_EQ(grid_[2].heard_from(0), to2);
}

TEST_F(Records, OfOneTurnTravelTogetherAndABroadcastSharesItsBytes) {
  const std::size_t before = grid_.asked(0, 1).sent.size();
  for (int i = 0; i < 100; ++i) grid_.links(0).broadcast("a");
  grid_.turn(0);
  ASSERT_EQ(grid_.asked(0, 1).sent.size(), before + 1);
  EXPECT_EQ(grid_.asked(0, 1).sent.back().envelope.count, 100u);
  EXPECT_EQ(grid_.asked(0, 1).sent.back().body.view().data(),
            grid_.asked(0, 2).sent.back().body.view().data());
}

TEST_F(Records, AreAnsweredWithinTheTurnInWhichTheyCame) {
  grid_[1].on_told = [&](const std::string& what) {
    if (what == "0: question") grid_.links(1).send(id(0), "answer");
  };
  grid_.links(0).send(id(1), "question");
  grid_.turn(0);
  grid_.turn(1);
  grid_.turn(0);
  EXPECT_EQ(grid_[0].heard_from(1), Told{"answer"});
}

TEST_F(Records, AcrossCutConnectionsArriveExactlyOnceInOrder) {
  SeededRandom random(7);
  grid_[0].told.clear();
  grid_[1].told.clear();
  bool hung = false;
  for (int i = 0; i < 1500; ++i) {
    grid_.links(0).broadcast(std::to_string(i));
    if (random.next() % 10 == 0) (hung = !hung) ? grid_.hang(1) : grid_.go_on(1);
    if (random.next() % 15 == 0) grid_.break_connection(0, 1, random.next() % 2 == 0);
    if (random.next() % 40 == 0) grid_.break_connection(1, 0, random.next() % 2 == 0);
    grid_.run(1ms);
  }
  grid_.go_on(1);
  grid_.run(200ms);
  EXPECT_EQ(grid_[1].heard_from(0), numbers(1500));
  EXPECT_EQ(grid_[1].told.size(), 1500u) << "neither down nor up in between";
  EXPECT_EQ(grid_[0].told, Told{});
  EXPECT_EQ(grid_[2].heard_from(0), numbers(1500));
  const link::Ledger ledger{.offered = 1500, .acknowledged = 1500};
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger, ledger);
}

TEST_F(Records, ThatArriveTwiceOrLateAreDeliveredOnce) {
  for (int i = 0; i < 50; ++i) {
    grid_.links(0).broadcast(std::to_string(i));
    grid_.run(1ms);
  }
  const std::vector<Message> all = grid_.asked(0, 1).sent;
  for (int times = 0; times < 2; ++times)
    for (const Message& message : all)
      if (message.envelope.to_epoch != base::Epoch{}) grid_.put(1, message);
  grid_.run(1s);
  EXPECT_EQ(grid_[1].heard_from(0), numbers(50));
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger.fate_unknown, 0u);
}

TEST_F(Records, ABatchWhoseBeginningIsKnownIsDeliveredFromWhereItIsNew) {
  grid_.put(0, {in_session(grid_, 1, 0, 1, 2), body_of(id(1), {"1", "2"})});
  grid_.put(0, {in_session(grid_, 1, 0, 2, 3), body_of(id(1), {"2", "3", "4"})});
  EXPECT_EQ(grid_[0].heard_from(1), (Told{"1", "2", "3", "4"}));
}

TEST_F(FullConnections, LetRecordsWaitAndArriveInOrder) {
  for (int i = 0; i < 300; ++i) {
    i % 7 != 0 ? grid_.hang(1) : grid_.go_on(1);
    grid_.links(0).broadcast(std::to_string(i));
    grid_.run(1ms);
  }
  grid_.go_on(1);
  grid_.run(400ms);
  EXPECT_EQ(grid_[1].heard_from(0), numbers(300));
  EXPECT_EQ(grid_[2].heard_from(0), numbers(300));
}

TEST_F(FullConnections, LetBatchesGrow) {
  const auto& sent = grid_.asked(0, 1).sent;
  for (const int peer : {1, 2}) grid_.hang(peer);
  const std::size_t before = sent.size();
  for (int i = 0; i < 12; ++i) {
    grid_.links(0).broadcast(std::to_string(i));
    grid_.run(1ms);
  }
  // Two messages fill the connection, each with the record of one turn.
  ASSERT_EQ(sent.size(), before + 2);
  const link::PeerState waiting = grid_.links(0).state(id(1));
  EXPECT_EQ(waiting.ledger.unacknowledged, 12u);
  EXPECT_EQ(waiting.last_record, 12u);
  EXPECT_EQ(grid_.links(0).owed(), 24u);
  EXPECT_TRUE(balances(grid_, 0, 1));
  grid_.go_on(1);
  grid_.run(5ms);
  EXPECT_EQ(grid_[1].heard_from(0), numbers(12));
  // The record that found it full waits by itself, and all later ones together.
  EXPECT_EQ(sent[before + 2].envelope.count, 1u);
  EXPECT_EQ(sent[before + 3].envelope.count, 9u);
}

TEST_F(FullConnections, OfOnePeerDoNotLetOthersWait) {
  grid_.hang(1);
  for (int i = 0; i < 12; ++i) {
    grid_.links(0).broadcast(std::to_string(i));
    grid_.run(2ms);
    EXPECT_EQ(grid_[2].heard_from(0), numbers(i + 1));
  }
}

TEST_F(FullConnections, RecordsThatWaitWhenASessionEndsAreOfUnknownFate) {
  for (const int peer : {1, 2}) grid_.hang(peer);
  for (int i = 0; i < 12; ++i) {
    grid_.links(0).broadcast(std::to_string(i));
    grid_.run(1ms);
  }
  grid_.kill(1);
  ASSERT_TRUE(grid_.run_until([&] { return !grid_.up(0, 1); }));
  const link::Ledger ledger = grid_.links(0).state(id(1)).ledger;
  EXPECT_EQ(ledger.offered, 12u);
  EXPECT_EQ(ledger.fate_unknown, 12u);
}

TEST_F(Records, APeerThatComesUpInMidTurnDoesNotGetEarlierOnes) {
  grid_.kill(1);
  grid_.run(10ms);
  grid_.start(1);
  grid_[0].on_told = [&](const std::string& what) {
    if (what == "up 1") grid_.links(0).broadcast("late");
  };
  const auto up_before = [&] { return grid_.up(0, 1); };
  ASSERT_TRUE(grid_.run_until(
      [&] {
        // Broadcasts at the start of every turn until the peer is up.
        if (!up_before()) grid_.links(0).broadcast("early");
        return up_before();
      },
      100ms));
  grid_.run(50ms);
  EXPECT_EQ(grid_[1].heard_from(0), Told{"late"});
  EXPECT_EQ(grid_[2].heard_from(0).back(), "late");
}

TEST_F(Records, BroadcastInTheVeryTurnInWhichAPeerGoesDownAreInItsLedger) {
  grid_.kill(1);
  for (int i = 0; i < 3; ++i) grid_.links(0).broadcast("x");
  grid_[0].on_told = [&](const std::string& what) {
    if (what.starts_with("down 1")) grid_.links(0).broadcast("after");
  };
  grid_.run(200ms);
  const link::Ledger dead{.offered = 3, .fate_unknown = 3};
  const link::Ledger living{.offered = 4, .acknowledged = 4};
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger, dead);
  EXPECT_EQ(grid_.links(0).state(id(2)).ledger, living);
  EXPECT_EQ(grid_[2].heard_from(0), (Told{"x", "x", "x", "after"}));
}

TEST_F(Records, TheLedgerBalancesWhateverHappens) {
  SeededRandom random(11);
  bool blocked[3] = {};
  for (int i = 0; i < 4000; ++i) {
    const int peer = 1 + static_cast<int>(random.next() % 2);
    grid_.links(0).broadcast("x");
    grid_.links(0).send(id(peer), "y");
    if (random.next() % 50 == 0) grid_.break_connection(0, peer);
    if (random.next() % 100 == 0) {
      bool& closed = blocked[peer];
      (closed = !closed) ? grid_.block(0, peer) : grid_.unblock(0, peer);
    }
    if (random.next() % 300 == 0 && grid_.running(peer)) grid_.kill(peer);
    grid_.run(1ms);
    if (random.next() % 100 == 0 && !grid_.running(peer)) grid_.start(peer);
    expect_balance();
  }
  const link::Ledger ledger = grid_.links(0).state(id(1)).ledger;
  EXPECT_GT(ledger.fate_unknown, 0u);
  EXPECT_GT(ledger.acknowledged, 0u);
  EXPECT_GT(ledger.offered, 2500u);
}

TEST_F(Records, AreAcknowledgedSoonAfterTheLastOneAlsoWhereThePeerHasNothingToSay) {
  grid_.links(0).broadcast("lone");
  const auto acknowledged = [&] { return grid_.links(0).state(id(1)).ledger.acknowledged == 1; };
  EXPECT_TRUE(grid_.run_until(acknowledged, 28ms));  // both ends have turns of a millisecond
}

TEST_F(Records, AreAcknowledgedAtOnceIfTheNodeHurriesToEnd) {
  const auto acknowledged = [&](std::uint64_t records) {
    return [this, records] { return grid_.links(0).state(id(1)).ledger.acknowledged == records; };
  };
  grid_.links(0).broadcast("sent before");
  grid_.run(2ms);
  grid_.links(0).hurry();
  EXPECT_TRUE(grid_.run_until(acknowledged(1), 3ms));
  grid_.links(0).broadcast("sent after");
  EXPECT_TRUE(grid_.run_until(acknowledged(2), 3ms));
}

TEST_F(Records, ThatComeOneAfterTheOtherAreAcknowledgedTogether) {
  const std::size_t before = grid_.asked(1, 0).sent.size();
  for (int i = 0; i < 50; ++i, grid_.run(1ms)) grid_.links(0).send(id(1), "more");
  EXPECT_LE(grid_.asked(1, 0).sent.size(), before + 1);  // at most a ping
  grid_.run(28ms);
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger.unacknowledged, 0u);
  EXPECT_LE(grid_.asked(1, 0).sent.size(), before + 2);
}

TEST_F(Records, ThatAreAnsweredNeedNoAcknowledgement) {
  grid_[1].on_told = [&](const std::string& what) {
    if (what == "0: question") grid_.links(1).send(id(0), "answer");
  };
  const std::size_t before = grid_.asked(1, 0).sent.size();
  grid_.links(0).send(id(1), "question");
  grid_.run(20ms);
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger.unacknowledged, 0u);
  EXPECT_EQ(grid_.asked(1, 0).sent.size(), before + 1);
}

/// A bug that the simulator found: the session was left while the connection to a stopped peer was
/// full, so the peer could not be told. When there was room again, only the next greeting was sent.
TEST_F(FullConnections, WhoLeavesSaysSoAsSoonAsThereIsRoom) {
  grid_.stop(1);
  while (grid_.up(0, 1)) {
    grid_.links(0).send(id(1), "unread");
    grid_.run(1ms);
  }
  grid_.run(1500ms);  // the pauses between greetings grow
  grid_.go_on(1);
  EXPECT_TRUE(grid_.run_until([&] { return grid_.up(0, 1) && grid_.up(1, 0); }, 10ms));
}

TEST_F(Records, AreAcknowledgedByThePingAtTheLatest) {
  grid_.links(0).broadcast("x");
  grid_.run(2ms);
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger.unacknowledged, 1u);
  grid_.run(205ms);
  EXPECT_EQ(grid_.links(0).state(id(1)).ledger.unacknowledged, 0u);
  EXPECT_EQ(grid_.links(0).state(id(1)).unacked_bytes, 0u);
}

TEST_F(Records, ManyBytesAreAcknowledgedBeforeThePing) {
  for (int i = 0; i < 400; ++i) grid_.links(0).send(id(1), std::string(10000, 'x'));
  grid_.run(430ms);
  ASSERT_EQ(grid_.links(0).state(id(1)).ledger.acknowledged, 400u) << "the window is wide by now";
  for (int i = 0; i < 40; ++i) grid_.links(0).send(id(1), std::string(10000, 'x'));
  grid_.run(3ms);
  EXPECT_GE(grid_.links(0).state(id(1)).ledger.acknowledged, 426u);
}

}  // namespace
}  // namespace ovid::test
