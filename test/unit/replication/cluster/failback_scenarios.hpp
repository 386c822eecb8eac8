#pragma once

// Scenarios in which leadership returns to the preferred box, or must not.

#include "probe.hpp"
#include "scenario.hpp"

namespace ovid::test::scenarios {

inline void fail_over_and_restart(ProbeGrid& grid, char box) {
  grid.kill({&box, 1});
  grid.run(1000);
  grid.start({&box, 1});
  grid.run(100);
}

/// Runs until the box leads "x", and returns false if it does not within this time.
inline bool comes_to_lead(ProbeGrid& grid, char box, int seconds) {
  for (int ms = 0; ms < 1000 * seconds && !grid.status(box).leads; ms += 10) grid.run(10);
  return grid.status(box).leads;
}

OVID_SCENARIO(leadership_returns_after_the_settling_time_and_loses_no_call) {
  const std::string increment = "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n";
  ProbeGrid grid(kStore);
  fail_over_and_restart(grid, 'a');
  require(!comes_to_lead(grid, 'a', 9), "the box has had no time to settle");
  std::vector<TestGrid::Pending> calls;
  for (int i = 0; i < 300; ++i, grid.run(10)) calls.push_back(grid.begin("abc"[i % 3], increment));
  require(grid.status('a').leads, "leadership has not returned");
  for (const TestGrid::Pending& call : calls) same(grid.await(call).substr(0, 1), ":");
  same(grid.call('b', "get n"), "300");
  require(leader_of(grid['b'].supervisor->reports(), grid.layout().controller()) == 0,
          "the controller's leadership has not returned");
}

OVID_SCENARIO(leadership_returns_only_if_that_restarts_no_agent) {
  for (const bool is_volatile : {true, false}) {
    ProbeGrid grid(is_volatile ? "probe" : "durable probe");
    fail_over_and_restart(grid, 'a');
    require(comes_to_lead(grid, 'a', 15) != is_volatile, "the wrong box leads");
  }
}

OVID_SCENARIO(a_box_that_keeps_failing_waits_longer_each_time) {
  ProbeGrid grid(kStore);
  for (const int seconds : {10, 20, 40}) {
    fail_over_and_restart(grid, 'a');
    require(!comes_to_lead(grid, 'a', seconds - 1), "leadership has returned too early");
    require(comes_to_lead(grid, 'a', 3), "leadership has not returned");
  }
  grid.stop('a');
  grid.start("a");
  grid.run(100);
  require(comes_to_lead(grid, 'a', 12), "a planned restart has not cleared the record");
}

OVID_SCENARIO(a_box_that_keeps_stalling_does_not_lead_again) {
  ProbeGrid grid(kStore);
  for (int stall = 0; stall < 4; ++stall) {
    grid.mute('a');
    grid['a'].frozen = true;
    grid.run(1000);
    grid.reconnect('a');
    grid.run(100);
    require(!comes_to_lead(grid, 'a', 8), "the stalling box leads");
  }
  require(comes_to_lead(grid, 'a', 4), "leadership has not returned");
}

/// Box c votes, and box d only has clients.
OVID_SCENARIO(leadership_does_not_return_to_a_box_with_a_broken_link) {
  for (const char other : {'c', 'd'}) {
    ProbeGrid grid(kStore, false, "");
    grid.spec.boxes["d"] = 3;
    grid.start("abcd");
    grid.run(1500);
    grid.apart = {{'a', other}};
    fail_over_and_restart(grid, 'a');
    require(!comes_to_lead(grid, 'a', 15), "the leader is out of a box's reach");
    grid.kill({&other, 1});
    require(comes_to_lead(grid, 'a', 12), "a box that is down prevents the return");
  }
}

OVID_SCENARIO(leadership_returns_if_all_boxes_are_distant) {
  ProbeGrid grid(kStore);
  for (const char box : {'a', 'b', 'c'}) grid[box].delay = std::chrono::milliseconds(60);
  fail_over_and_restart(grid, 'a');
  require(!grid.status('a').leads && comes_to_lead(grid, 'a', 14), "leadership has not returned");
}

OVID_SCENARIO(the_outage_of_a_follower_sends_no_leader_to_a_distant_box) {
  ProbeGrid grid(kStore);
  fail_over_and_restart(grid, 'a');
  grid['a'].delay = std::chrono::milliseconds(100);
  grid.run(1000);
  grid.kill("c");
  require(!comes_to_lead(grid, 'a', 15), "the distant box has taken over");
}

OVID_SCENARIO(leaders_belong_in_their_zone_however_distant) {
  ProbeGrid grid(kStore, false, "");
  grid.place("abcde", 5);
  grid.spec.zones = {{"a", "west"}, {"b", "west"}, {"c", "north"}, {"d", "east"}, {"e", "east"}};
  grid.spec.leader_zones["x"] = "east";
  grid.start("abcde");
  grid.run(3000);
  const auto first =
      static_cast<char>('a' + grid.layout().groups.at(grid.group('a')).boxes.front());
  const char second = first == 'd' ? 'e' : 'd';
  require(first >= 'd' && grid.status(first).leads, "the first leader is outside its zone");
  grid.kill({&first, 1});
  grid.run(500);
  require(grid.status(second).leads, "a failover has left the zone");
  fail_over_and_restart(grid, second);
  grid[second].delay = grid[first].delay = std::chrono::milliseconds(100);
  require(!grid.status(second).leads && comes_to_lead(grid, second, 14), "the zone has no leader");
  grid.start({&first, 1});
  grid.run(100);
  require(comes_to_lead(grid, first, 14), "leadership has not returned within the zone");
}

}  // namespace ovid::test::scenarios
