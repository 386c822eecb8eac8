#include "analysis/view/exports.hpp"

#include <sstream>

#include "story.hpp"
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "analysis/view/figure.hpp"

namespace ovid::view {
namespace {

using namespace std::chrono_literals;
using test::Story;

Story hello() {
  Story story(2);
  story.start(0, 0ms);
  story.start(1, 0ms);
  story.meet(0, 1, 1ms);
  story.broadcast(0, 100ms, "a < b & c", 10ms);
  return story;
}

/// Lines after the first one that contains `part`, which comes first.
std::vector<std::string> lines_from(const std::string& text, const std::string& part) {
  std::istringstream lines(text);
  std::vector<std::string> found;
  for (std::string line; std::getline(lines, line);)
    if (!found.empty() || line.find(part) != std::string::npos) found.push_back(line);
  return found;
}

TEST(Exports, AShiVizLogHasClocksThatKnowOfEveryCause) {
  const std::string log = shiviz_log_of(Diagram(hello().run(), {}));
  EXPECT_EQ(log.substr(0, log.find('\n')), R"((?<event>.*)\n(?<host>\S*) (?<clock>{.*}))");
  // Node 0: starts, draws an epoch, begins a session, reads, offers, sends.
  EXPECT_EQ(lines_from(log, "sent record 1").at(1), R"(node0 {"node0":6, "node1":2})");
  EXPECT_EQ(lines_from(log, "received record 1").at(1), R"(node1 {"node0":6, "node1":4})");
  EXPECT_EQ(lines_from(log, "acknowledged").at(1), R"(node0 {"node0":7, "node1":4})");
}

TEST(Exports, AChromeTraceHasAFlowForEachMessage) {
  const auto trace = nlohmann::json::parse(chrome_trace_of(Diagram(hello().run(), {})));
  std::map<std::string, int> phases;
  double received_us = 0;
  for (const auto& event : trace.at("traceEvents")) {
    ++phases[event.at("ph")];
    if (event.at("name") == "records_delivered") received_us = event.at("ts");
  }
  EXPECT_EQ(phases, (std::map<std::string, int>{{"M", 2}, {"X", 12}, {"s", 4}, {"f", 4}}));
  EXPECT_EQ(received_us, 110000);
}

TEST(Exports, AChromeTraceHasDisjointSlicesAndNoProcessZero) {
  Story story = hello();
  for (const auto after : {0ns, 0ns, 1ns, 400ns, 900ns})
    story.tell(0, 200ms + after, observe::LineRead{{1}, "get"});
  const auto trace = nlohmann::json::parse(chrome_trace_of(Diagram(story.run(), {})));
  std::map<int, double> ends;
  for (const auto& event : trace.at("traceEvents")) {
    EXPECT_GT(event.at("pid").get<int>(), 0);
    if (event.at("ph") != "X") continue;
    EXPECT_EQ(event.at("tid"), event.at("pid"));
    const auto start = event.at("ts").get<double>();
    double& end = ends[event.at("tid").get<int>()];
    EXPECT_GE(start, end) << event;
    end = start + event.at("dur").get<double>();
    EXPECT_GT(end, start);
  }
}

TEST(Exports, ANoteDoesNotPassForAShiVizClock) {
  Story story = hello();
  story.tell(0, 200ms, observe::AgentNote{"a", base::Severity::Info, "votes {1, 2}"});
  EXPECT_EQ(lines_from(shiviz_log_of(Diagram(story.run(), {})), "votes").at(0), "votes  {1, 2}");
}

TEST(Exports, AFigureShowsMessagesAndEscapesTexts) {
  const auto figure = figure_of(Diagram(hello().run(), {}));
  ASSERT_TRUE(figure);
  EXPECT_NE(figure->find("broadcast a &lt; b &amp; c"), std::string::npos);
  EXPECT_NE(figure->find("marker-end"), std::string::npos);
}

TEST(Exports, AFigureShowsAnAnswerOnceAndInsteadOfItsQuestion) {
  Story story = hello();
  for (const auto at : {200ms, 210ms, 220ms}) {
    story.tell(0, at, observe::LineRead{{1}, "alive"});
    story.tell(0, at, observe::Replied{{1}, "alive 0,1\n"});
  }
  const std::string figure = figure_of(Diagram(story.run(), {})).value_or("");
  const std::size_t first = figure.find("alive");
  ASSERT_NE(first, std::string::npos);
  EXPECT_EQ(figure.substr(first, 9), "alive 0,1");
  EXPECT_EQ(figure.find("alive", first + 1), std::string::npos);
}

TEST(Exports, AFigureRefusesMoreThanCanBeRead) {
  Story story = hello();
  for (std::size_t i = 0; i < kFigureEventsMax; ++i)
    story.tell(0, 200ms, observe::LineRead{{1}, "get"});
  EXPECT_FALSE(figure_of(Diagram(story.run(), {})));
}

}  // namespace
}  // namespace ovid::view
