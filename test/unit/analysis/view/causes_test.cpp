#include "analysis/view/causes.hpp"

#include <string>
#include <vector>

#include "story.hpp"
#include <gtest/gtest.h>

namespace ovid::view {
namespace {

using namespace std::chrono_literals;
using test::Story;

const base::NodeId kZero{0};
const base::NodeId kOne{1};

/// "0 records_sent -> 1 records_delivered": the causes, without those within a node.
std::vector<std::string> between_nodes(const Run& run) {
  std::vector<std::string> names;
  std::vector<base::NodeId> nodes;
  for (const Process& process : run.processes)
    for (const Told& told : process.events) {
      names.push_back(std::to_string(process.node.value).append(" ").append(name_of(told)));
      nodes.push_back(process.node);
    }
  std::vector<std::string> found;
  for (const auto& [cause, effect] : causes_of(run).all)
    if (nodes[cause] != nodes[effect]) found.push_back(names[cause] + " -> " + names[effect]);
  return found;
}

/// Two nodes in a session, which has begun with the first four events.
Story two() {
  Story story(2);
  story.start(0, 0ms);
  story.start(1, 0ms);
  story.meet(0, 1, 1ms);
  return story;
}

/// How many links lead to an event of the node that stands there in its process.
std::size_t causes_at(const Run& run, int node, std::size_t event) {
  std::size_t before = 0;
  for (int i = 0; i < node; ++i) before += run.processes[i].events.size();
  return causes_of(run).of(static_cast<EventNumber>(before + event)).size();
}

TEST(Causes, ASessionBeginsAfterThePeerHasDrawnItsEpoch) {
  EXPECT_EQ(between_nodes(two().run()),
            (std::vector<std::string>{"1 epoch_drawn -> 0 session_began",
                                      "0 epoch_drawn -> 1 session_began"}));
}

TEST(Causes, ARecordIsSentThenDeliveredThenAcknowledged) {
  Story story = two();
  story.broadcast(0, 10ms, "x", 1ms);
  const auto found = between_nodes(story.run());
  EXPECT_EQ(found[1], "1 records_delivered -> 0 records_acknowledged");
  EXPECT_EQ(found[3], "0 records_sent -> 1 records_delivered");
  EXPECT_TRUE(causes_of(story.run()).lost.empty());
}

TEST(Causes, RecordsThatArriveTogetherHaveAllTheirSendingsAsCauses) {
  Story story = two();
  for (const std::uint64_t record : {1, 2, 3})
    story.tell(0, 10ms, observe::RecordsSent{kOne, record, 1, 5, record});
  story.tell(1, 11ms, observe::RecordsDelivered{kZero, 1, 2, 2});
  story.tell(1, 12ms, observe::RecordsDelivered{kZero, 3, 1, 3});
  EXPECT_EQ(causes_at(story.run(), 1, 3), 2U);
  EXPECT_EQ(causes_at(story.run(), 1, 4), 1U);
}

TEST(Causes, OfARecordThatWasSentAgainTheFirstSendingCounts) {
  Story story = two();
  story.tell(0, 10ms, observe::RecordsSent{kOne, 1, 1, 5, 1});
  story.tell(0, 20ms, observe::RecordsSent{kOne, 1, 1, 5, 1});
  story.tell(1, 21ms, observe::RecordsDelivered{kZero, 1, 1, 1});
  const Causes causes = causes_of(story.run());
  EXPECT_EQ(causes.of(8).size(), 1U);
  EXPECT_EQ(causes.of(8)[0].cause, 3U);
  EXPECT_EQ(causes.of(4)[0].cause, 3U) << "the second sending follows from the first";
}

TEST(Causes, EqualNumbersOfAnotherSessionAreOtherRecords) {
  Story story = two();
  story.tell(0, 10ms, observe::RecordsSent{kOne, 1, 1, 5, 1});
  story.meet(0, 1, 20ms);
  story.tell(1, 30ms, observe::RecordsDelivered{kZero, 1, 1, 1});
  const Causes causes = causes_of(story.run());
  EXPECT_EQ(causes.lost.size(), 1U);
}

TEST(Causes, AnEventWhoseCauseWasNotRecordedIsNamed) {
  Story story = two();
  story.tell(1, 11ms, observe::RecordsDelivered{kZero, 1, 1, 1});
  EXPECT_EQ(causes_of(story.run()).lost, std::vector<EventNumber>{6});
}

TEST(Causes, ANodeThatIsKilledWhileItSendsHasAtLeastToldTheOffer) {
  Story story = two();
  story.tell(0, 10ms, observe::RecordsOffered{kOne, 1, 1});
  story.tell(1, 11ms, observe::RecordsDelivered{kZero, 1, 1, 1});
  EXPECT_EQ(between_nodes(story.run()).back(), "0 records_offered -> 1 records_delivered");
  EXPECT_TRUE(causes_of(story.run()).lost.empty());
}

TEST(Causes, ASessionWhoseBeginWasNotRecordedIsKnownByItsEnd) {
  Story story = two();
  story.broadcast(0, 10ms, "x", 1ms);
  story.crash(1, 20ms);
  view::Run run = story.run();
  run.processes[0].events.erase(run.processes[0].events.begin(),
                                run.processes[0].events.begin() + 3);
  const auto found = between_nodes(run);
  EXPECT_NE(std::find(found.begin(), found.end(), "0 records_sent -> 1 records_delivered"),
            found.end());
}

TEST(Causes, ABroadcastHangsTogether) {
  Story story(3);
  for (const int node : {0, 1, 2}) story.start(node, 0ms);
  story.meet(0, 1, 1ms);
  story.meet(0, 2, 1ms);
  story.broadcast(0, 10ms, "x", 1ms);
  // Node 0: starts, draws two epochs, begins two sessions, reads a line, offers twice.
  const Causes causes = causes_of(story.run());
  EXPECT_EQ(causes.of(6)[0].cause, 5U);
  EXPECT_EQ(causes.of(7)[0].cause, 5U);
}

TEST(Causes, NumbersThatCannotBeAreNoCause) {
  Story story = two();
  story.tell(0, 10ms, observe::RecordsSent{kOne, ~std::uint64_t{0}, 5, 5, 1});
  story.tell(1, 11ms, observe::RecordsDelivered{kZero, 0, 0, 1});
  EXPECT_EQ(between_nodes(story.run()).size(), 2U) << "the session alone";
}

}  // namespace
}  // namespace ovid::view
