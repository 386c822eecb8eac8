// What links tell the stream, beyond what the log prints.

#include <algorithm>
#include <string>
#include <vector>

#include "grid.hpp"
#include <gtest/gtest.h>

namespace ovid::test {
namespace {

using observe::LinkPhase;

class ToldRecords : public ::testing::Test {
 protected:
  ToldRecords() {
    for (int node = 0; node < 3; ++node) {
      grid_.start(node);
      listen(node);
    }
  }
  void listen(int node) {
    grid_[node].happened.stream.give(grid_[node].happened, observe::Kinds::all());
  }
  template <typename E>
  std::vector<E> told(int node, int peer) {
    std::vector<E> all = grid_[node].happened.all<E>();
    std::erase_if(all, [peer](const E& each) { return each.peer != id(peer); });
    return all;
  }
  std::vector<LinkPhase> phases(int node, int peer) {
    std::vector<LinkPhase> phases;
    for (const auto& each : told<observe::LinkState>(node, peer)) phases.push_back(each.state);
    return phases;
  }

  Grid grid_{3};
};

TEST_F(ToldRecords, EachChangeOfALinksStateIsToldOnce) {
  grid_.run(10ms);
  EXPECT_EQ(phases(0, 1).back(), LinkPhase::Up);
  grid_[0].happened.events.clear();
  grid_.kill(1);
  grid_.run(30ms);
  EXPECT_EQ(phases(0, 1), std::vector<LinkPhase>{LinkPhase::Down});
  grid_.start(1);
  ASSERT_TRUE(grid_.run_until([this] { return grid_.up(0, 1); }));
  EXPECT_EQ(phases(0, 1), (std::vector{LinkPhase::Down, LinkPhase::Connecting, LinkPhase::Up}));
}

TEST_F(ToldRecords, TheEpochOfASessionIsToldWhenItIsDrawn) {
  grid_.run(10ms);
  const auto began = told<observe::SessionBegan>(0, 1);
  ASSERT_EQ(began.size(), 1u);
  EXPECT_EQ(told<observe::EpochDrawn>(0, 1),
            std::vector{(observe::EpochDrawn{id(1), began[0].mine})});
}

TEST_F(ToldRecords, RecordsAreOfferedToAllPeersBeforeAnyIsSent) {
  grid_.run(10ms);
  grid_[0].happened.events.clear();
  for (const char* text : {"a", "b", "c"}) grid_.links(0).broadcast(text);
  grid_.run(2ms);
  const std::vector<observe::Event>& events = grid_[0].happened.events;
  const auto first =
      std::find(events.begin(), events.end(), observe::Event(observe::RecordsOffered{id(1), 1, 3}));
  const auto sent = std::find_if(events.begin(), events.end(), [](const observe::Event& each) {
    return std::holds_alternative<observe::RecordsSent>(each);
  });
  ASSERT_NE(first, events.end());
  EXPECT_NE(std::find(first, sent, observe::Event(observe::RecordsOffered{id(2), 1, 3})), sent);
}

TEST_F(ToldRecords, TheTextOfARecordIsToldOnBothSidesUpToItsLimit) {
  grid_.run(10ms);
  const std::string text(observe::RecordText::kBytesMax, 'x');
  grid_.links(0).send(id(1), "short");
  grid_.links(0).send(id(1), text + "no longer");
  grid_.run(2ms);
  using observe::RecordText;
  EXPECT_EQ(told<RecordText>(0, 1),
            (std::vector<RecordText>{{id(1), 1, false, "short"}, {id(1), 2, false, text}}));
  EXPECT_EQ(told<RecordText>(1, 0),
            (std::vector<RecordText>{{id(0), 1, true, "short"}, {id(0), 2, true, text}}));
}

TEST_F(ToldRecords, EveryPingIsReportedByItsSenderAndItsReceiver) {
  using observe::Heartbeat;
  grid_.run(10ms);
  for (const int node : {0, 1}) grid_[node].happened.events.clear();
  grid_.links(0).send(id(1), "a record is no heartbeat");
  grid_.run(2ms);
  EXPECT_EQ(std::ranges::count(told<Heartbeat>(1, 0), true, &Heartbeat::arrived), 0);
  grid_.run(1s);
  const auto sent = std::ranges::count(told<Heartbeat>(1, 0), Heartbeat{id(0), false, 1});
  EXPECT_GE(sent, 3);
  EXPECT_EQ(std::ranges::count(told<Heartbeat>(0, 1), Heartbeat{id(1), true, 1}), sent);
}

TEST_F(ToldRecords, FiguresCountOverAllSessions) {
  grid_.run(10ms);
  grid_.links(0).send(id(1), "first");
  grid_.links(1).send(id(0), "answer");
  grid_.run(10ms);
  grid_.kill(1);
  grid_.run(30ms);
  grid_.start(1);
  ASSERT_TRUE(grid_.run_until([this] { return grid_.up(0, 1) && grid_.up(1, 0); }));
  grid_.links(0).send(id(1), "second");
  grid_.links(1).send(id(0), "again");
  grid_.run(10ms);
  grid_.links(0).tell_figures();
  const auto figures = told<observe::LinkFigures>(0, 1);
  ASSERT_EQ(figures.size(), 1u);
  EXPECT_EQ(figures[0].state, LinkPhase::Up);
  EXPECT_EQ(figures[0].offered, 2u);
  EXPECT_EQ(figures[0].received, 2u);
  EXPECT_EQ(figures[0].acknowledged + figures[0].fate_unknown, 2u);
  EXPECT_GT(figures[0].bytes_sent, 11u);
  EXPECT_GT(figures[0].bytes_received, 11u);
}

}  // namespace
}  // namespace ovid::test
