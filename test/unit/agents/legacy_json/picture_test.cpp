#include "agents/legacy_json/config/picture.hpp"

#include <regex>
#include <string>
#include <vector>

#include "../../replication/config/files.hpp"
#include <gtest/gtest.h>

#include "replication/config/table.hpp"

namespace ovid::config {
namespace {

const char* const kThree = R"({
  "10": {"type": "dummy", "box": "127.0.0.1:5001", "routes": {"1": {"20": 7, "30": 8}}},
  "20": {"type": "dummy", "box": "127.0.0.1:5000", "routes": {"1": {"10": 7}, "2": {"10": 9}}},
  "30": {"type": "chat", "box": "127.0.0.1:5001", "attrs": {"name": "x"},
         "routes": {"5": {"30": 0}}}
})";

int count(const std::string& text, const std::string& pattern) {
  const std::regex regex(pattern);
  return static_cast<int>(
      std::distance(std::sregex_iterator(text.begin(), text.end(), regex), std::sregex_iterator()));
}

TEST(Table, AgentsHaveALineEachAndSoHaveBoxes) {
  EXPECT_EQ(table_of(accepted(kThree)),
            "AGENT  TYPE   BOX             ROUTES\n"
            "10     dummy  127.0.0.1:5001  1 -> 20:7 30:8\n"
            "20     dummy  127.0.0.1:5000  1 -> 10:7, 2 -> 10:9\n"
            "30     chat   127.0.0.1:5001  5 -> 30:0\n"
            "\n"
            "BOX             AGENTS\n"
            "127.0.0.1:5000  20\n"
            "127.0.0.1:5001  10, 30\n");
}

TEST(Picture, RoutesBetweenTheSameAgentsAreOneArrow) {
  EXPECT_EQ(arrows_of(accepted(kThree)), (Arrows{{{{10}, {20}}, "1:7"},
                                                 {{{10}, {30}}, "1:8"},
                                                 {{{20}, {10}}, "1:7, 2:9"},
                                                 {{{30}, {30}}, "5:0"}}));
}

TEST(Picture, GraphvizIsToldOfBoxesAgentsAndArrows) {
  const std::string dot = dot_of(accepted(kThree));
  EXPECT_NE(dot.find("subgraph cluster_1 {\nlabel=\"127.0.0.1:5001\";\n10 [label=\"10 dummy\"];\n"
                     "30 [label=\"30 chat\"];\n}\n"),
            std::string::npos)
      << dot;
  EXPECT_EQ(count(dot, "subgraph"), 2);
  EXPECT_EQ(count(dot, " -> "), 4);
  EXPECT_NE(dot.find("20 -> 10 [label=\"1:7, 2:9\"];\n"), std::string::npos) << dot;
}

TEST(Picture, OurOwnLayoutShowsTheSameWithinItsFrame) {
  const std::string svg = svg_of(accepted(kThree));
  EXPECT_EQ(count(svg, "<path d=\"M\\d+ \\d+A"), 4);
  for (const char* text : {"10 dummy", "20 dummy", "30 chat", "127.0.0.1:5000", "127.0.0.1:5001",
                           "1:7", "1:8", "1:7, 2:9", "5:0"})
    EXPECT_EQ(count(svg, std::string(">") + text + "</text>"), 1) << text;
  std::smatch size;
  ASSERT_TRUE(std::regex_search(svg, size, std::regex("width=\"(\\d+)\" height=\"(\\d+)\"")));
  const std::regex place("<text x=\"(-?\\d+)\" y=\"(-?\\d+)\"");
  for (std::sregex_iterator at(svg.begin(), svg.end(), place); at != std::sregex_iterator(); ++at) {
    EXPECT_GT(std::stoi((*at)[1]), 0);
    EXPECT_LT(std::stoi((*at)[1]), std::stoi(size[1]));
    EXPECT_GT(std::stoi((*at)[2]), 0);
    EXPECT_LT(std::stoi((*at)[2]), std::stoi(size[2]));
  }
}

}  // namespace
}  // namespace ovid::config
