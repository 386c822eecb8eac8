#pragma once

// Scenarios for changes to a running grid.

#include "probe.hpp"
#include "scenario.hpp"

#include "replication/cluster/layout/controller.hpp"

namespace ovid::test::scenarios {

OVID_SCENARIO(a_newcomer_votes_only_with_durable_data) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid.place("abcd", 1);
  grid.spec.agents["x"].boxes = {"d"};
  grid.start("d");
  grid.run(500);
  grid['d'].disk_hangs = true;
  grid.apply();
  grid.run(3000);
  grid.kill("d");
  same(grid.call('a', "get k"), "v");
  contains(error_of([&] { grid.apply(); }), "another change is running");
  grid['a'].supervisor->abort();
  grid.settle();
  require(grid.layout().spec.boxes.size() == 3, "the abort has left the new box");
  same(grid.call('a', "get k"), "v");
}

/// Adds box d to a store under constant writes. Returns whether it votes within a minute.
inline bool joins_under_writes(std::string_view distant, int delay_ms) {
  DefaultStoreGrid grid;
  grid.run(3000);
  for (const char box : distant) grid[box].delay = std::chrono::milliseconds(delay_ms);
  grid.place("abcd", 4);
  grid.start("d");
  grid.run(10'000);
  grid.apply();
  for (int writes = 0; writes < 1200 && grid.status('a').voters.size() < 4; ++writes) {
    grid.begin('a', "put k v");
    grid.run(50);
  }
  require(grid.status('d').epoch > 0, "the newcomer has no snapshot");
  return grid.status('a').voters.size() == 4;
}

OVID_SCENARIO(a_distant_newcomer_votes_although_the_writes_never_pause) {
  require(joins_under_writes("d", 600), "a distant newcomer does not vote");
  require(joins_under_writes("abcd", 300), "a newcomer among distant voters does not vote");
}

OVID_SCENARIO(a_newcomer_that_stays_far_behind_does_not_vote) {
  require(!joins_under_writes("d", 2500), "the newcomer votes");
}

OVID_SCENARIO(harmful_changes_are_refused) {
  ProbeGrid grid(kStore);
  grid.kill("c");
  grid.place("de", 1);
  contains(error_of([&] { grid.apply(); }), "keeps no box");
  grid.place("bc", 2);
  contains(error_of([&] { grid.apply(); }), "no majority");
  grid.place("abc", 3);
  grid.spec.agents["x"].type = "probe";
  contains(error_of([&] { grid.apply(); }), "--delete-data");
}

OVID_SCENARIO(a_dead_box_is_replaced_and_leaders_spread) {
  ProbeGrid grid(kStore);
  for (const std::string key : {"a", "b", "c"}) grid.call('a', "put " + key + " v");
  grid.kill("c");
  grid.place("abd", 3, 3);
  grid.start("d");
  grid.apply();
  grid.settle();
  grid.kill("a");
  same(grid.call('d', "list"), "a b c");
  grid.start("a");
  grid.run(13'000);
  std::set<cluster::BoxNumber> leaders;
  for (const auto& [id, plan] : grid.layout().groups)
    if (plan.agent == "x") leaders.insert(leader_of(grid['a'].supervisor->reports(), id).value());
  require(leaders.size() == 3, "shards share a leader");
}

OVID_SCENARIO(a_distant_box_deposes_no_working_leader) {
  ProbeGrid grid(kStore);
  grid.place("abc", 3, 3);
  grid.apply();
  grid.settle();
  const auto leads = [&] {
    return std::ranges::any_of(grid.layout().groups, [&](const auto& each) {
      return each.second.agent == "x" &&
             leader_of(grid['a'].supervisor->reports(), each.first) == 2;
    });
  };
  grid.until(leads);
  grid.kill("c");
  grid.run(2000);
  grid['c'].delay = std::chrono::milliseconds(100);
  grid.start("c");
  grid.run(15'000);
  require(!leads(), "the distant box has taken over");
  grid['c'].delay = {};
  grid.until(leads);
}

OVID_SCENARIO(a_distant_box_deposes_no_first_leader) {
  for (const int delay_ms : {40, 60, 80, 100}) {
    ProbeGrid grid(kStore);
    grid['c'].delay = std::chrono::milliseconds(delay_ms);
    grid.place("abc", 3, 4);
    grid.apply();
    grid.until([&] {
      for (const auto& [id, plan] : grid.layout().groups)
        require(leader_of(grid['a'].supervisor->reports(), id) != 2, "the distant box leads");
      return grid.layout().groups.size() == 5 && !grid.layout().change;
    });
  }
}

OVID_SCENARIO(agents_lost_during_a_change_can_be_restored) {
  ProbeGrid grid("probe", true);
  grid.place("abd", 3);
  grid.start("d");
  grid.run(500);
  grid['d'].disk_hangs = true;
  grid.apply();
  grid.run(1000);
  grid.wipe("abd");
  grid.start("abd");
  grid.run(1000);
  const auto restore = [&](const char* agent, const char* checkpoint) {
    const cluster::Image image{cluster::SlotSet(1), true, {base::Bytes::of(checkpoint)}};
    grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore(agent, {image}, true, token);
    });
    grid.settle();
    return grid.call('a', "total", agent);
  };
  same(restore("x", "7"), "7");
  same(restore("y", "8"), "8");
  same(restore("x", "a checkpoint that Start rejects"), "7");
  require(grid.layout().earlier_files.size() == 1, "the file that names box c is gone");

  grid.kill("d");
  contains(error_of([&] { restore("x", "1"); }), "box d is down");
  grid.start("d");
  grid.run(500);
  grid['d'].disk_hangs = true;
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {{cluster::SlotSet(1)}}, true, token);
  });
  same(grid.call('a', "count"), "not executed: x is being restored");
}

/// The only replica of x is on box c.
inline void place_on_c(ProbeGrid& grid) {
  grid.place("abc", 1);
  grid.spec.agents["x"].boxes = {"c"};
  grid.apply();
  grid.settle();
  grid.spec.agents["x"].boxes = {"a", "b", "c"};
  grid.apply();
  grid.settle();
}

OVID_SCENARIO(a_restore_waits_until_the_old_group_has_stopped) {
  ProbeGrid grid;
  place_on_c(grid);
  const cluster::GroupId old = grid.group('a');
  grid.mute('c');
  grid.run(1000);
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {{cluster::SlotSet(1)}}, true, token);
  });
  grid.run(3000);
  same(grid.call('c', "count"), "1");
  require(grid.layout().groups.contains(old), "a group that still serves was replaced");
  contains(progress_of(grid.layout(), grid['a'].supervisor->reports()), "to stop serving; start");
}

OVID_SCENARIO(an_unreachable_agent_is_not_deleted) {
  ProbeGrid grid;
  place_on_c(grid);
  grid.mute('c');
  grid.run(1000);
  grid.spec.agents["x"].type = kStore;
  grid.spec.agents["x"].boxes = {"a"};
  const auto apply = [&](cluster::Supervisor& box, std::uint64_t token) {
    return box.apply(grid.spec, box.layout().version, true, token, false);
  };
  contains(error_of([&] { grid.operate(apply); }), "may still be serving");
  grid.wipe("c");
  grid.start("c");
  grid.run(1000);
  grid.operate(apply);
  grid.settle();
  same(grid.call('c', "put k v"), "ok");
}

OVID_SCENARIO(a_first_write_aborts_a_restore_that_may_delete_nothing) {
  ProbeGrid grid;
  const TestGrid::Pending write = grid.begin('b', "count");
  grid.run(30);  // it is in the log, but no report shows it yet
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {{cluster::SlotSet(1), true, {base::Bytes::of("7")}}}, false, token);
  });
  same(grid.await(write), "1");
  grid.settle();
  require(grid.layout().aborted, "the restore has completed");
  same(grid.call('a', "total"), "1");
}

OVID_SCENARIO(a_box_without_a_new_type_delays_only_the_change) {
  ProbeGrid grid(kStore);
  grid.kill("b");
  grid.kinds = app::kind_finder({app::kind_of_ovid("kvs")});
  grid.start("b");
  grid.spec.agents["y"] = {.type = "probe", .boxes = {"a"}};
  grid.apply();
  grid.run(500);
  grid.kill("a");
  same(grid.call('c', "put k v"), "ok");
  require(grid.layout('b').change.has_value(), "the change has not waited");
}

OVID_SCENARIO(a_late_founder_replays_the_whole_log) {
  DefaultStoreGrid grid;
  for (const std::string key : {"a", "b", "c"}) grid.call('a', "put " + key + " v");
  grid.place("abc", 3, 2);
  grid.apply();
  grid.until([&] { return grid.layout().groups.size() == 3; });
  grid.kill("c");  // before it has stored the layout with the new shard
  grid.settle();
  grid.start("c");
  grid.run(1000);
  grid.place("c", 1, 2);
  grid.apply();
  grid.settle();
  same(grid.call('c', "list"), "a b c");
}

OVID_SCENARIO(a_timer_changes_no_key_that_has_been_copied) {
  ProbeGrid grid("sharded probe");
  grid.call('a', "start");
  grid.place("abc", 3, 2);
  grid.apply();
  grid.settle();
  const std::string log = grid['a'].log;
  require(grid.layout().owner("x", ShardedProbe::kKey).group != grid.group('a'),
          "the key has not moved");
  contains(log.substr(log.rfind("counted")), "counted " + grid.call('a', "get") + ";");
}

OVID_SCENARIO(a_failing_move_is_reported) {
  for (const std::string hook : {"export_slots", "import_piece", "drop_slots"}) {
    ProbeGrid grid("sharded probe");
    const auto problems = [&] {
      std::string all;
      for (const auto& [box, report] : grid['a'].supervisor->reports())
        for (const auto& [group, status] : report.replicas) all += status.problem;
      return all;
    };
    grid.failing_hook = hook;
    grid.place("abc", 3, 2);
    grid.apply();
    grid.run(3000);
    contains(problems(), hook + " threw: boom");
    if (hook != "drop_slots")
      contains(progress_of(grid.layout(), grid['a'].supervisor->reports()), hook);
    grid.failing_hook.clear();
    grid.settle();
    grid.until([&] { return problems().empty(); });
  }
}

OVID_SCENARIO(many_changes_leave_the_controller_a_short_log) {
  constexpr std::size_t kFileBytes = 20'000;
  constexpr std::size_t kBytesMax = 50 * kFileBytes;
  DefaultStoreGrid grid;
  grid.run(1000);
  grid.kill("c");
  for (int change = 0; change < 80; ++change) {
    grid.spec.file = std::string(kFileBytes, '#') + std::to_string(change);
    grid.apply();
    grid.until([&] { return !grid.layout('a').change && !grid.layout('b').change; });
    require(grid['a'].disk_bytes() < kBytesMax, "the log keeps old layouts");
  }
  grid['a'].sent_bytes = grid['b'].sent_bytes = 0;
  grid.start("c");
  grid.run(3000);
  require(grid['a'].sent_bytes + grid['b'].sent_bytes < kBytesMax, "c was sent old layouts");
  grid.kill("a");
  grid.spec.file = "last";
  grid.apply();  // This needs the vote of c.
  grid.until([&] { return grid.layout('c').spec.file == "last"; });
}

OVID_SCENARIO(routes_can_be_removed_and_added) {
  ProbeGrid grid("probe", true);
  const auto routes = std::exchange(grid.spec.agents["x"].routes, {});
  grid.apply();
  grid.settle();
  same(grid.call('a', "count tell"), "1");
  grid.spec.agents["x"].routes = routes;
  grid.apply();
  grid.settle();
  same(grid.call('a', "count tell"), "3");  // an added route causes no restart
  grid.run(500);
  same(grid.call('a', "seen", "y"), "reach 1;reach 0;reach 1;hello;");
}

}  // namespace ovid::test::scenarios
