#pragma once

// Scenarios for the rules of docs/operating/guarantees.md.

#include "box_files.hpp"
#include "probe.hpp"
#include "scenario.hpp"

namespace ovid::test::scenarios {

OVID_SCENARIO(founding_needs_every_box) {
  ProbeGrid grid("probe", false, "ab");
  contains(grid['a'].log, "waiting for box c");
  contains(grid.call('a', "count"), "not executed: box a has not joined");
  grid.start("c");
  same(grid.call('a', "count"), "1");
  grid.wipe("ab");
  grid.kill("c");
  grid.start("ab");
  contains(grid.call('a', "count"), "not executed");
}

OVID_SCENARIO(an_edited_file_opens_no_empty_agent) {
  ProbeGrid grid;
  grid.call('a', "count");
  grid.kill("abc");
  grid.place("abc", 1);
  grid.start("abc");
  same(grid.call('b', "total"), "1");
  contains(grid['b'].log, "ovid apply");
}

OVID_SCENARIO(a_lost_majority_stops_until_a_restore) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid.run(500);
  const cluster::GroupId lost = grid.group('a');
  grid.wipe("ab");
  grid.start("ab");
  contains(grid.call('a', "get k"), "ovid restore");
  const BoxFiles survivor(grid['c'].disk);
  const auto images = salvage_x(grid, {&survivor}).images;
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", images, false, token);
  });
  grid.settle();
  require(grid.group('a') != lost, "the group has kept its id");
  grid.kill("a");
  same(grid.call('b', "get k"), "v");
}

OVID_SCENARIO(the_first_write_is_reported_at_once) {
  ProbeGrid grid(kStore);
  grid.run(120);  // to just after a periodic report
  grid.call('b', "put k v");
  require(most_advanced(grid['c'].supervisor->reports(), grid.group('c'))->deliveries > 0,
          "a restore would take the agent for unused");
}

OVID_SCENARIO(every_disk_can_be_replaced_in_turn) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  for (const char* box : {"a", "b", "c"}) {
    grid.wipe(box);
    grid.start(box);
    grid.run(2000);
  }
  same(grid.call('c', "get k"), "v");
}

OVID_SCENARIO(an_older_copy_of_a_disk_is_refused) {
  ProbeGrid grid;
  const TestBox::Disk copy = grid['c'].disk;
  grid.call('a', "count");
  grid.run(2000);
  grid.kill("c");
  grid['c'].disk = copy;
  grid.start("c");
  contains(error_of([&] { grid.run(1000); }), "older copy");
}

OVID_SCENARIO(restarts_do_not_outgrow_the_evidence_of_a_copy) {
  ProbeGrid grid;
  const TestBox::Disk copy = grid['c'].disk;
  grid.call('a', "count");
  grid.run(2000);
  grid.kill("abc");
  grid['c'].disk = copy;
  for (int i = 0; i < 30; ++i) {
    grid.start("c");
    grid.run(1100);
    grid.kill("c");
  }
  grid.start("ac");
  contains(error_of([&] { grid.run(100); }), "box c is an older copy");
}

OVID_SCENARIO(restarts_without_a_witness_are_no_rollback) {
  ProbeGrid grid;
  grid.kill("a");
  for (int i = 0; i < 20; ++i) {
    grid.kill("c");
    grid.start("c");
    grid.run(i * 10);
  }
  grid.start("a");
  grid.kill("b");
  same(grid.call('c', "count"), "1");
}

OVID_SCENARIO(a_clone_is_refused_by_a_box_that_never_met_its_twin) {
  ProbeGrid grid;
  grid.run(2000);
  grid.kill("c");
  const TestBox::Disk clone = grid['c'].disk;
  grid.apart = {{'b', 'c'}};
  grid.start("c");
  grid.run(2000);
  grid.kill("abc");
  grid.apart = {};
  grid['c'].disk = clone;
  grid.start("bc");
  contains(error_of([&] { grid.run(100); }), "box a has seen");
}

OVID_SCENARIO(an_idle_grid_writes_nothing) {
  ProbeGrid grid;
  grid.call('a', "count");
  grid.run(4000);
  const std::uint64_t syncs = grid['a'].syncs + grid['b'].syncs;
  grid.run(5000);
  require(grid['a'].syncs + grid['b'].syncs == syncs, "the generations keep advancing");
}

OVID_SCENARIO(a_write_needs_one_sync_on_a_majority) {
  ProbeGrid grid;
  grid.call('a', "total");
  const std::uint64_t before = grid['a'].syncs;
  for (int i = 0; i < 40; ++i) grid.call('a', "count");
  require(grid['a'].syncs - before < 70, "a commit takes two syncs");
  grid['b'].disk_hangs = grid['c'].disk_hangs = true;
  contains(grid.call('a', "count"), "unknown");
}

OVID_SCENARIO(a_hung_disk_neither_stops_the_group_nor_fills_memory) {
  DefaultStoreGrid grid;
  grid.run(1000);
  grid['a'].disk_hangs = true;
  for (int i = 0; i < 50; ++i) same(grid.call('b', "put k " + std::string(1'000'000, 'v')), "ok");
  std::size_t bytes = 0;
  for (const auto& [stream, replaces, value] : grid['a'].unsynced) bytes += value.size();
  require(bytes < 40'000'000, "writes pile up");
}

OVID_SCENARIO(slow_votes_cause_no_flood_of_retransmissions) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid['b'].disk_hangs = grid['c'].disk_hangs = true;
  grid['a'].sent_bytes = 0;
  grid.begin('a', "put k " + std::string(10'000, 'v'));
  grid.run(800);
  require(grid['a'].sent_bytes < 30'000, std::to_string(grid['a'].sent_bytes) + " bytes were sent");
}

OVID_SCENARIO(a_follower_gets_each_command_once) {
  constexpr std::size_t kWrites = 30;
  constexpr std::size_t kValueBytes = 20'000;
  ProbeGrid grid(kStore, false, "");
  grid.tuning = {};
  grid.start("abc");
  grid.run(1500);
  grid['a'].sent_bytes = 0;
  for (std::size_t i = 0; i < kWrites; ++i)
    same(grid.call('a', "put k " + std::string(kValueBytes, 'v')), "ok");
  grid.run(500);
  for (const char box : {'b', 'c'})
    require(grid.status(box).applied == grid.status('a').applied, "a follower lags");
  require(grid['a'].sent_bytes < kWrites * kValueBytes * 23 / 10,
          std::to_string(grid['a'].sent_bytes) + " bytes were sent");
}

/// The second batch has effects that the leader has computed after those of the first.
OVID_SCENARIO(a_batch_is_void_without_the_one_before_it) {
  ProbeGrid grid;
  grid.call('a', "total");
  grid.call('b', "total");
  grid.edit = [](char, std::string& text) {
    if (text.find("first") != std::string::npos) text = "lost";
  };
  grid.begin('a', "count first");
  const auto second = grid.begin('b', "count second");
  grid.run(300);
  require(!second->has_value(), "the first batch was not lost");
  grid.kill("a");
  same(grid.await(second), "1");
}

/// Box b fills the slot of a lost batch with a no-op. Box a, reelected, proposes the batch again.
OVID_SCENARIO(a_reelected_leader_builds_on_its_old_proposals) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid.call('b', "put k v");
  grid.edit = [](char, std::string& text) {
    if (text.find("first") != std::string::npos) text = "lost";
  };
  const auto first = grid.begin('a', "put k first");
  grid.run(20);
  grid.begin('b', "put other second");
  grid.run(300);
  grid.edit = [&](char, std::string& text) {
    if (grid.status('b').leads) text = "lost";
  };
  grid.mute('a');
  grid.until([&] { return grid.status('b').leads; });
  // Box a reconnects to c before it notices that b is gone, so it never resigns.
  grid['b'].muted = true;
  grid['a'].muted = false;
  grid.edit = {};
  grid['c'].step(agent::PeerDown{{1}});
  grid['a'].step(agent::PeerDown{{2}});
  grid['a'].step(agent::PeerUp{{2}});
  grid['c'].step(agent::PeerUp{{0}});
  grid.run(50);
  grid.kill("b");
  same(grid.await(first), "ok");
  same(grid.call('c', "put k third"), "ok");
  require(grid.status('a').leads, "box a was not reelected");
}

/// Box b accepts another command in the same ballot, as if its leader had run on an older disk.
OVID_SCENARIO(a_decision_for_another_command_is_fetched) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid.run(500);  // until all voters are asked again
  const auto put = grid.begin('a', "put k right");
  bool is_replaced = false;
  grid.edit = [&](char to, std::string& text) {
    const std::size_t at = text.find("right");
    if (to == 'b' && at != std::string::npos && !std::exchange(is_replaced, true))
      text.replace(at, 5, "wrong");
  };
  same(grid.await(put), "ok");
  grid.run(1000);
  grid.edit = {};
  require(is_replaced, "box b was not asked");
  require(grid.status('b').applied == grid.status('a').applied, "box b has not caught up");
  grid.kill("a");
  same(grid.call('b', "get k"), "right");
  require(grid.status('b').leads, "another box has answered");
}

OVID_SCENARIO(snapshots_bound_the_log_and_restart_nobody) {
  ProbeGrid grid;
  grid.kill("c");
  for (int i = 1; i < 200; ++i) grid.call('b', "count");
  same(grid.call('b', "count"), "20100");
  require(grid['a'].disk_bytes() < 16'000 && grid.status('a').retained > 150, "the log grows");
  grid.kill("ab");  // nobody has the volatile state that the last steps depended on
  grid.start("bc");
  same(grid.call('c', "count"), "20101");
}

OVID_SCENARIO(a_crash_during_a_snapshot_loses_nothing) {
  ProbeGrid grid(kStore, false, "");
  grid.place("a", 1);
  grid.tuning = {.chunk_bytes = 256, .snapshot_bytes = 256};
  for (int i = 0; i < 30; ++i) {
    grid.start("a");
    if (i > 0) same(grid.call('a', "get k"), std::to_string(i - 1));
    grid.call('a', "put k " + std::to_string(i));
    grid.run(i % 6 * 10);
    grid.kill("a");
  }
}

OVID_SCENARIO(a_failover_keeps_volatile_state_timers_and_calls) {
  ProbeGrid grid;
  grid.call('c', "count timer");
  const auto open = grid.begin('c', "hold");
  grid.run(1000);
  grid.kill("a");
  same(grid.call('c', "count release"), "3");
  same(grid.await(open), "late");
  grid.run(1000);
  same(grid.call('c', "seen"), "timer;");
}

OVID_SCENARIO(an_agent_without_volatile_state_is_not_restarted) {
  ProbeGrid grid("durable probe");
  grid.call('a', "timer");
  grid.kill("abc");
  grid.start("abc");
  grid.run(3000);
  same(grid.call('a', "seen"), "timer;");
}

OVID_SCENARIO(a_failed_step_is_discarded_by_a_restart) {
  ProbeGrid grid("probe", true);
  same(grid.call('a', "seen", "y"), "reach 1;");
  for (const std::string failure : {"throw", "breach", "crash"}) {
    const auto open = grid.begin('a', "timer hold");
    contains(grid.call('a', "count tell " + failure), "unknown");
    contains(grid.await(open), failure == "throw"   ? "x threw"
                               : failure == "crash" ? "x crashed"
                                                    : "x sends");
    grid.run(3000);
    same(grid.call('a', "total"), "0");
    same(grid.call('a', "seen"), "reach 1;");
    same(grid.call('a', "seen", "y"), "reach 0;reach 1;");
  }
  same(grid.call('a', "count tell crash when sent"), "1");
  same(grid.call('a', "count"), "2");
  grid.run(1000);
  same(grid.call('a', "seen", "y"), "hello;reach 0;reach 1;");
}

OVID_SCENARIO(a_failing_start_stops_only_that_agent) {
  ProbeGrid grid("probe", true);
  grid.call('a', "poison crash when sent");
  contains(grid.call('a', "count"), "not executed: x cannot start");
  grid.run(6000);
  same(grid.call('a', "seen", "y"), "reach 1;reach 0;");
}

OVID_SCENARIO(an_overflow_ends_the_channel) {
  ProbeGrid grid("snapshotting", true);
  grid.call('a', "flood");
  grid.run(1000);
  same(grid.call('a', "seen"), "reach 1;reach 0;reach 1;");
}

OVID_SCENARIO(a_late_reply_reaches_no_other_caller) {
  ProbeGrid grid;
  contains(grid.call('c', "hold"), "unknown: x got the request");
  grid.kill("c");
  grid.start("c");
  same(grid.call('c', "release"), "0");
}

OVID_SCENARIO(running_out_of_ports_is_a_passing_error) {
  ProbeGrid grid("snapshotting");
  for (int i = 0; i < 32768; ++i) grid.begin('a', "hold");
  contains(grid.call('a', "total"), "too many unanswered calls");
  grid.run(6000);
  grid.call('a', "total");
  same(grid.call('a', "total"), "0");
}

OVID_SCENARIO(nondeterminism_is_named_and_contained) {
  for (const char* type : {"probe", "snapshotting"}) {
    ProbeGrid grid(type);
    grid.call('a', "skew");
    grid.run(2000);
    contains(grid['c'].log, "x: is not deterministic");
    contains(grid.status('c').problem, "not deterministic");
    grid.place("c", 1);
    grid.apply();
    grid.settle();
    same(grid.call('c', "total"), "0");
  }
}

OVID_SCENARIO(reads_need_a_majority_but_no_disk) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k old");
  grid.mute('a');
  same(grid.call('b', "put k new"), "ok");
  contains(grid.call('a', "get k"), "not executed");
  grid['b'].disk_hangs = grid['c'].disk_hangs = true;
  same(grid.call('c', "get k"), "new");
}

OVID_SCENARIO(calls_survive_the_restart_of_an_agent_without_a_log) {
  ProbeGrid grid("probe", false, "");
  grid.spec.agents["x"] = {.type = "probe", .boxes = {"a"}, .logging = cluster::Logging::None};
  grid.start("abc");
  grid.call('c', "total");
  const auto open = grid.begin('b', "hold");
  grid.run(200);
  grid.kill("a");
  grid.start("a");
  contains(grid.await(open), "unknown: the session");
  same(grid.call('b', "total"), "0");
}

OVID_SCENARIO(a_candidate_that_catches_up_campaigns_again) {
  DefaultStoreGrid grid;
  grid.run(1000);
  grid.kill("a");
  grid.run(500);
  grid.tuning.retained_bytes = 0;
  grid.start("a");
  grid.run(2500);  // until it no longer yields as a restarted replica
  grid['a'].muted = true;
  grid.call('b', "put k v");
  grid.run(100);
  grid['a'].muted = false;
  grid.kill("b");
  grid['a'].disk_hangs = true;  // its own prepare message waits for the disk
  grid.run(300);
  grid['a'].disk_hangs = false;
  grid.run(500);
  require(grid.status('a').leads || grid.status('c').leads, "the campaign is stuck");
}

OVID_SCENARIO(calls_wait_for_the_routes_of_a_restarted_agent) {
  ProbeGrid grid("probe", true);
  grid.call('a', "throw");
  grid.call('a', "tell");
  grid.run(500);
  same(grid.call('a', "seen", "y"), "reach 1;reach 0;reach 1;hello;");
  grid.kill("abc");
  grid.start("abc");
  grid.call('a', "tell");
  grid.run(500);
  contains(grid.call('a', "seen", "y"), "hello;");
}

OVID_SCENARIO(a_long_pipeline_times_out_only_once) {
  ProbeGrid grid(kStore);
  grid.kill("bc");
  cluster::Calls& calls = grid['a'].supervisor->calls();
  int failed = 0;
  base::ClientId client;
  const auto on_result = [&](const cluster::Result& result) {
    if (result.outcome != cluster::Outcome::Replied && ++failed <= 196)
      calls.call(client, "put k v");
  };
  client = calls.connect("x", on_result, cluster::Calls::kReplyTimeout);
  for (int i = 0; i < 4; ++i) calls.call(client, "put k v");
  grid.run(3000);
  same(std::to_string(failed), "200");
}

}  // namespace ovid::test::scenarios
