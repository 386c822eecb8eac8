#include "analysis/view/sequence.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "core/record/agent_events.hpp"
#include "core/record/encoder.hpp"

namespace ovid::view {
namespace sequence_test {

using Kind = observe::AgentEvent::Kind;
using Events = std::vector<observe::AgentEvent>;

const Events kRun{{Kind::Start, "n10"},
                  {Kind::Start, "n2"},
                  {Kind::Change, "n2", "term", "0"},
                  {Kind::Change, "n2", "size", "2"},
                  {Kind::Timer, "n10", "", "beat"},
                  {Kind::Send, "n10", "n2", "Beat", 1},
                  {Kind::Lose, "n2", "n10", "Beat", 1},
                  {Kind::Timer, "n10", "", "beat"},
                  {Kind::Send, "n10", "n2", "Beat", 1},
                  {Kind::Deliver, "n2", "n10", "Beat", 1, {}, 5},
                  {Kind::Change, "n2", "term", "1"},
                  {Kind::Deliver, "n2", "n10", "Beat", 1, {}, 6},
                  {Kind::Start, "n2", "", "", 0, {}, 7},
                  {Kind::Violation, "", "", "</text>\x1b"}};

Events read_back(const std::vector<record::File>& files) {
  return record::agent_events_of(std::get<record::Run>(record::Run::of(files))).all;
}

TEST(Sequence, PairsEqualMessagesInOrder) {
  const Sequence sequence(kRun);
  ASSERT_EQ(sequence.rows.size(), 6U);
  EXPECT_EQ(sequence.lifelines.front().name, "n2");
  ASSERT_EQ(sequence.rows[0].undelivered.size(), 1U);
  EXPECT_TRUE(sequence.rows[0].undelivered[0].is_lost);
  EXPECT_EQ(sequence.rows[2].sent_in, 1U);
  EXPECT_FALSE(sequence.rows[2].is_repeated);
  EXPECT_EQ(sequence.rows[3].sent_in, 1U);
  EXPECT_TRUE(sequence.rows[3].is_repeated);
}

TEST(Sequence, ShowsOnlyTheFieldsThatChange) {
  const Sequence sequence(kRun);
  EXPECT_EQ(sequence.lifelines[0].first, (decltype(sequence.lifelines[0].first){{"term", "0"}}));
  EXPECT_EQ(sequence.lifelines[0].last.at("term"), "1");
}

TEST(Sequence, KeepsTheLastRowsAndSaysSo) {
  const Sequence sequence(kRun, {}, 4);
  ASSERT_EQ(sequence.rows.size(), 4U);
  EXPECT_FALSE(sequence.rows[0].sent_in);
  EXPECT_NE(figure_of(sequence).find("not shown"), std::string::npos);
}

TEST(Sequence, TextStaysText) {
  EXPECT_NE(page_of(Sequence(kRun)).find("&lt;/text&gt;\\x1b"), std::string::npos);
}

TEST(AgentTrace, NumbersTheStepsOfARunWithoutTime) {
  const std::vector<std::string> lines = observe::trace_of(kRun);
  EXPECT_EQ(lines.at(6), "     n10 -x n2 Beat (lost)");
  EXPECT_EQ(lines.at(9), "  5. n10 -> n2 Beat");
  EXPECT_EQ(lines.at(11), "  6. n10 -> n2 Beat (repeated)");
  EXPECT_EQ(lines.at(12), "  7. n2 restarts");
}

TEST(AgentRecording, ReturnsItsEventsAndCanBeCutAnywhere) {
  const std::string bytes = record::recording_of(kRun, {"ovid explore", ""});
  EXPECT_EQ(read_back({{"run", bytes}}), kRun);
  for (std::size_t size = bytes.size() - 200; size < bytes.size(); ++size)
    EXPECT_FALSE(
        sequence_svg(read_back({{"run", std::string_view(bytes).substr(0, size)}})).empty());
}

std::string recorded_by(std::uint16_t box, int second, const Events& events) {
  record::Encoder encoder({box}, 3);
  observe::Stamp stamp{0, {}, observe::WallTime(std::chrono::seconds(second))};
  std::string bytes(encoder.begin_segment(0, stamp));
  for (observe::AgentEvent event : events) {
    ++stamp.seq;
    event.at = stamp.wall.time_since_epoch();
    bytes += encoder.encode(stamp, event);
  }
  record::set_size(bytes);
  return bytes;
}

TEST(AgentRecording, MergesReplicasAndPutsSendsFirstDespiteClockSkew) {
  const Events sender{{Kind::Timer, "a", "", "t", 0, {}, 7}, {Kind::Send, "a", "b", "m", 1, {}, 7}};
  const std::string bytes = recorded_by(0, 20, sender) + recorded_by(1, 21, sender) +
                            recorded_by(2, 10, {{Kind::Deliver, "b", "a", "m", 1, {}, 9}});
  const Events merged = read_back({{"run", bytes}});
  ASSERT_EQ(merged.size(), 3U);
  EXPECT_EQ(merged.back().kind, Kind::Deliver);
}

}  // namespace sequence_test
}  // namespace ovid::view
