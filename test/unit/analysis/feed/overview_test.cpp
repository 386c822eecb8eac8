#include "analysis/feed/overview.hpp"

#include <string>

#include <gtest/gtest.h>

namespace ovid::feed {
namespace {

using namespace std::chrono_literals;
using observe::LinkPhase;

/// What node `id` of a grid of two publishes after so many seconds.
void report(Overview& overview, int id, int second, std::uint64_t offered) {
  const base::NodeId node{static_cast<std::uint16_t>(id)};
  const base::NodeId peer{static_cast<std::uint16_t>(1 - id)};
  const observe::Stamp stamp{1, base::Time(1000s + second * 1s), {}};
  observe::NodeFigures own{{7}, 2, second * 1s, second * 100ms, 2'500'000, 1, 0};
  observe::LinkFigures link{peer, LinkPhase::Up};
  link.offered = offered;
  link.round_trip = 1500us;
  overview.take({node, stamp, own});
  overview.take({node, stamp, link});
}

TEST(Overview, ShowsRatesBetweenTwoReports) {
  Overview overview;
  report(overview, 0, 5, 1000);
  EXPECT_FALSE(overview.complete());
  report(overview, 0, 7, 6000);
  EXPECT_TRUE(overview.complete());
  const auto rows = overview.rows({});
  ASSERT_EQ(rows.size(), 1u);
  EXPECT_EQ(overview.head({}),
            "NODE   up links out/s  in/s  Bout   Bin  rtt queue unack lost drop cpu%   mem");
  EXPECT_EQ(rows[0].text,
            "   0   7s .+     2.5k     0     0     0  1.5     0     0    0    0   10  2.5M");
}

TEST(Overview, ShowsEachLinkIfThereIsRoom) {
  Overview overview;
  observe::NodeFigures own;
  own.nodes = 9;
  overview.take({{1}, {}, own});
  overview.take({{1}, {}, observe::LinkFigures{{0}, LinkPhase::Up}});
  overview.take({{1}, {}, observe::LinkFigures{{2}, LinkPhase::Connecting}});
  overview.take({{1}, {}, observe::LinkFigures{{8}, LinkPhase::Down}});
  const auto line = [&](int width) { return overview.rows({.width = width}).at(0).text; };
  EXPECT_EQ(line(81).substr(9, 11), " +.~     - ");
  EXPECT_EQ(line(81).size(), 81u);
  EXPECT_EQ(overview.head({.width = 81}).size(), 81u);
  EXPECT_EQ(line(80).substr(9, 7), " 1     ");
  EXPECT_LE(line(80).size(), 80u);
}

TEST(Overview, SortsByAColumnAndFilters) {
  Overview overview;
  for (const int second : {1, 2}) {
    report(overview, 0, second, 10);
    report(overview, 1, second, second == 1 ? 10 : 500);
  }
  EXPECT_EQ(overview.rows({}).front().node, base::NodeId{0});
  EXPECT_EQ(overview.rows({.sort = 3}).front().node, base::NodeId{1});
  const auto found = overview.rows({.filter = " 490 "});
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0].node, base::NodeId{1});
}

TEST(Overview, ANewProcessOfANodeCountsAnew) {
  Overview overview;
  report(overview, 0, 1, 1'000'000);
  observe::NodeFigures restarted;
  restarted.incarnation = {8};
  restarted.nodes = 2;
  overview.take({{0}, {1, base::Time(1009s), {}}, restarted});
  EXPECT_FALSE(overview.complete());
  overview.forget({0});
  EXPECT_EQ(overview.nodes(), 0u);
}

TEST(Overview, SaysWhyMessagesWereDropped) {
  Overview overview;
  observe::NodeFigures own;
  own.nodes = 2;
  own.dropped = 3;
  own.unreachable = 14;
  overview.take({{0}, {}, own});
  EXPECT_NE(overview.rows({}).at(0).text.find("   17 "), std::string::npos);
  EXPECT_EQ(overview.links_of({0}).at(1), "dropped: 3 invalid, 14 for nodes that were not up");
}

}  // namespace
}  // namespace ovid::feed
