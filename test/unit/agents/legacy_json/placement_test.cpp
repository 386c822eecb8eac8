#include "agents/legacy_json/box/placement.hpp"

#include <gtest/gtest.h>

namespace ovid::box {
namespace {

using compat::address_of;
using compat::agents_of;
using compat::grid_name;
using compat::routing_table;

config::AgentPlan in_box(std::size_t box, config::Routes routes = {}) {
  config::AgentPlan plan;
  plan.type = "dummy";
  plan.box = box;
  plan.routes = std::move(routes);
  return plan;
}

class PlacementTest : public testing::Test {
 protected:
  PlacementTest() {
    grid_.boxes = {{"a:1", "127.0.0.1", 1}, {"b:1", "127.0.0.1", 2}};
    grid_.agents[{10}] = in_box(1, {{{1}, {{{20}, 7}, {{30}, 8}}}, {{2}, {{{10}, 9}}}});
    grid_.agents[{20}] = in_box(0);
    grid_.agents[{30}] = in_box(1);
  }
  config::Configuration grid_;
};

TEST_F(PlacementTest, AgentsHavePlacesByTheirIdsBehindTheChatroom) {
  EXPECT_EQ(agents_of(grid_, 1), (std::vector<config::PhysicalId>{{10}, {30}}));
  EXPECT_EQ(address_of(grid_, {10}), agent::Address({1}, {1}));
  EXPECT_EQ(address_of(grid_, {20}), agent::Address({0}, {1}));
  EXPECT_EQ(address_of(grid_, {30}), agent::Address({1}, {2}));
}

TEST_F(PlacementTest, RoutesLeadToAddresses) {
  const RoutingTable expected{{{1}, {{{{0}, {1}}, {7}}, {{{1}, {2}}, {8}}}},
                              {{2}, {{{{1}, {1}}, {9}}}}};
  EXPECT_EQ(routing_table(grid_, {10}), expected);
}

TEST_F(PlacementTest, TheNameChangesWithThePlacesOnly) {
  const std::string before = grid_name(grid_);
  EXPECT_EQ(before.size(), 22U);
  grid_.agents[{20}].routes[{1}] = {{{10}, 1}};
  EXPECT_EQ(grid_name(grid_), before);
  grid_.agents[{20}].box = 1;
  EXPECT_NE(grid_name(grid_), before);
}

}  // namespace
}  // namespace ovid::box
