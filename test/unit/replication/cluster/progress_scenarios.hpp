#pragma once

// Scenarios in which a healthy majority has to keep serving.

#include "probe.hpp"
#include "scenario.hpp"

#include "agents/kvs/script.hpp"
#include "core/base/text_hash.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/transfer_budget.hpp"

namespace ovid::test::scenarios {

/// Three shards with the default thresholds, one led by each box.
struct ShardedStoreGrid : ProbeGrid {
  explicit ShardedStoreGrid(std::uint16_t shards = 3) : ProbeGrid(kStore, false, "") {
    tuning = {};
    place("abc", 3, shards);
    start("abc");
    run(3000);
  }
  const cluster::Report& report_of(char box) {
    return (*this)['b'].supervisor->reports().at(static_cast<cluster::BoxNumber>(box - 'a'));
  }
  bool leads(char box) {
    return std::ranges::any_of(report_of(box).replicas,
                               [](const auto& each) { return each.second.leads; });
  }
  bool votes_everywhere(char box) {
    const auto number = static_cast<cluster::BoxNumber>(box - 'a');
    if (!(*this)['b'].supervisor->reports().contains(number)) return false;
    const auto& replicas = report_of(box).replicas;
    return !replicas.empty() && std::ranges::all_of(replicas, [&](const auto& each) {
      return each.second.votes(number) &&
             lag_of((*this)['b'].supervisor->reports(), each.first, each.second) == 0;
    });
  }
  /// Writes through box b, and requires an answer in time.
  void put(int key, const std::string& value, int within_ms) {
    const base::Time began = (*this)['b'].time;
    same(call('b', "put k" + std::to_string(key) + " " + value), "ok");
    require((*this)['b'].time - began <= std::chrono::milliseconds(within_ms),
            "a write has stalled");
  }
};

OVID_SCENARIO(a_slow_disk_neither_leads_nor_deposes_leaders) {
  ShardedStoreGrid grid;
  require(grid.leads('a'), "box a leads no shard");
  grid['a'].sync_rounds = 300;
  for (int key = 0; key < 300; ++key) grid.put(key, "v", 500);
  require(!grid.leads('a'), "the box with the slow disk still leads");
  require(grid.report_of('a').disk == cluster::DiskHealth::Blocked, "the disk is not reported");
  grid.run(10'000);
  require(grid.report_of('a').disk == cluster::DiskHealth::Blocked,
          "idleness has cleared the disk");
  grid['a'].sync_rounds = 1;
  grid.until([&] { return grid.leads('a'); });
}

OVID_SCENARIO(a_campaign_deposes_nobody_before_it_is_durable) {
  ShardedStoreGrid grid;
  grid.kill("a");
  grid.run(1000);
  grid.start("a");
  grid.run(5000);
  grid['a'].disk_hangs = true;  // while it is idle, so that it does not know
  bool is_offered = false;
  for (int ms = 0; ms < 12'000; ms += 10, grid.run(10))
    for (const auto& [group, status] : grid.report_of('b').replicas) {
      is_offered |= status.successor.has_value();
      require(leader_of(grid['b'].supervisor->reports(), group).has_value(),
              "a group has no leader");
    }
  require(is_offered, "box a has had no reason to campaign");
}

OVID_SCENARIO(a_shutdown_hands_over_and_answers) {
  ShardedStoreGrid grid;
  std::vector<TestGrid::Pending> calls;
  for (int key = 0; key < 20; ++key)
    calls.push_back(grid.begin(key % 2 ? 'a' : 'b', "put k" + std::to_string(key) + " v"));
  const base::Time began = grid.now();
  grid.stop('a');
  require(grid.now() - began < cluster::Supervisor::kShutdownTimeout, "it has timed out");
  for (const auto& [group, plan] : grid.layout('b').groups)
    require(leader_of(grid['b'].supervisor->reports(), group).has_value(), "a group has no leader");
  for (const auto& call : calls) same(grid.await(call), "ok");
}

/// The follower has fetched the entry, so no vote has put it on its disk.
OVID_SCENARIO(a_shutdown_stores_what_the_box_has_applied) {
  for (const int sync_rounds : {1, 10}) {
    ProbeGrid grid(kStore);
    grid.kill("c");
    same(grid.call('a', "put k v"), "ok");
    const cluster::GroupId group = grid.group('a');
    const auto applied = [&](char box) {
      const cluster::Reports reports = grid[box].supervisor->refreshed_reports();
      const auto* status = status_of(reports, static_cast<cluster::BoxNumber>(box - 'a'), group);
      return status ? status->applied : 0;
    };
    const std::uint64_t end = applied('a');
    grid.start("c");
    grid.until([&] { return applied('c') >= end; });
    grid['c'].sync_rounds = sync_rounds;
    grid.stop('c');
    grid.kill("ab");
    grid.start("c");
    grid.run(500);
    require(applied('c') >= end, "the box has forgotten an entry that it had applied");
  }
}

OVID_SCENARIO(a_shutdown_warns_if_the_disk_hangs) {
  ProbeGrid grid(kStore);
  grid['c'].disk_hangs = true;
  same(grid.call('a', "put k v"), "ok");
  grid['c'].supervisor->shut_down({});
  grid.run(800);
  require(grid['c'].supervisor->may_exit(), "it has waited too long");
  const std::string warning = "may lack its latest log entries";
  contains(grid['c'].log, warning);
  grid['b'].supervisor->shut_down({});
  grid.until([&] { return grid['b'].supervisor->may_exit(); });
  require(grid['b'].log.find(warning) == std::string::npos, "a box with a healthy disk warns");
}

OVID_SCENARIO(a_shutdown_waits_for_no_silent_peer) {
  ShardedStoreGrid grid(1);
  same(grid.call('a', "put k v"), "ok");
  grid['b'].muted = grid['c'].muted = true;
  const auto call = grid.begin('a', "put k w");
  const base::Time began = grid.now();
  grid.stop('a');
  require(grid.now() - began < std::chrono::seconds(1), "it has waited too long");
  same(grid.await(call), "unknown: box a is shutting down");
}

inline void require_answers_before_exit(std::uint16_t replicas) {
  ProbeGrid grid(kStore, false, "");
  grid.place("abc", replicas);
  grid.start("abc");
  grid.run(1500);
  const auto host = static_cast<char>('a' + grid.layout().groups.at(grid.group('a')).boxes.front());
  const char other = host == 'a' ? 'b' : 'a';
  same(grid.call(other, "put k v"), "ok");
  grid[host].sync_rounds = 20;
  const auto accepted = grid.begin(other, "put k w");
  grid.run(20);
  grid[host].supervisor->shut_down({});
  grid.run(30);
  const auto late = grid.begin(other, "put k x");
  grid.stop(host);
  same(grid.await(accepted), "ok");
  contains(grid.await(late), "not executed");
}

OVID_SCENARIO(a_leader_without_a_successor_answers_before_it_exits) {
  require_answers_before_exit(1);
  require_answers_before_exit(2);
}

OVID_SCENARIO(equally_slow_disks_still_serve) {
  ShardedStoreGrid grid;
  for (const char box : {'a', 'b', 'c'}) grid[box].sync_rounds = 90;
  for (int key = 0; key < 20; ++key) grid.put(key, "v", 2400);
  require(grid.report_of('a').disk == cluster::DiskHealth::Slow, "the disk is not reported");
}

/// Box c gets 4 MB over links of 8 Mbit/s, while a client keeps writing.
inline void require_cheap_repair(ShardedStoreGrid& grid, bool wipes) {
  constexpr int kKeys = 200;
  constexpr std::size_t kValueBytes = 20'000;
  wipes ? grid.wipe("c") : grid.kill("c");
  for (int key = 0; key < kKeys; ++key) grid.put(key, std::string(kValueBytes, 'v'), 1000);
  grid.run(500);
  for (const char box : {'a', 'b'}) {
    grid[box].bytes_per_round = 10'000;
    grid[box].sent_bytes = 0;
  }
  grid.start("c");
  for (int round = 0; !grid.votes_everywhere('c'); ++round, grid.run(500)) {
    require(round < 40, "the repair does not end");
    grid.put(kKeys, "v", 800);
  }
  const std::size_t bytes = grid['a'].sent_bytes + grid['b'].sent_bytes;
  require(bytes < kKeys * kValueBytes * 13 / 10, std::to_string(bytes) + " bytes were sent");
}

OVID_SCENARIO(the_repair_of_many_shards_shares_a_narrow_link) {
  ShardedStoreGrid grid(24);
  require_cheap_repair(grid, true);
}

OVID_SCENARIO(catching_up_fetches_each_slot_once) {
  ShardedStoreGrid grid(1);
  require_cheap_repair(grid, false);
}

/// The source of a transfer is not listed when its last chunk arrives, and is listed again before
/// the end of that turn.
OVID_SCENARIO(a_transfer_restarts_if_its_last_chunk_is_dropped) {
  ProbeGrid grid(kStore);
  grid.kill("c");
  for (int i = 0; i < 200; ++i) grid.call('a', "put k " + std::to_string(i));
  char source = 0;
  bool is_dropped = false;
  grid.edit = [&](char to, std::string& text) {
    const auto message = cluster::decode<cluster::Message>(text);
    require(message.has_value(), "a malformed message");
    if (std::holds_alternative<cluster::Fetch>(*message)) source = to;
    const auto* chunk = std::get_if<cluster::Chunk>(&*message);
    if (!chunk || chunk->remaining > 0 || std::exchange(is_dropped, true)) return;
    const auto number = static_cast<cluster::BoxNumber>(source - 'a');
    const cluster::Report listed = grid[source].supervisor->reports().at(number);
    cluster::Report unlisted = listed;
    unlisted.box = "z";
    for (const std::string& each : {cluster::tagged(unlisted), text})
      grid[to].step(agent::Message{base::NodeId{number}, each});
    text = cluster::tagged(listed);
  };
  grid.start("c");
  grid.until([&] { return is_dropped; });
  grid.until([&] { return grid.status('c').applied == grid.status('a').applied; });
}

inline void give_deaths(ProbeGrid& grid, std::uint64_t attributes, std::uint64_t deaths) {
  const cluster::GroupId group = grid.group('a');
  grid.kill("abc");
  for (const char box : {'a', 'b', 'c'}) {
    grid.deaths[box] = std::make_shared<cluster::DeathRecord>();
    for (std::uint64_t death = 0; death < deaths; ++death) {
      cluster::Quarantine process;
      process.open(grid.deaths[box]);
      process.enter({group, attributes, 1, cluster::handler_of(agent::Delivery{})});
    }
  }
  grid.start("abc");
  grid.run(1500);
}

OVID_SCENARIO(an_agent_that_kills_its_box_is_held_back_until_it_is_changed) {
  ProbeGrid grid;
  const std::uint64_t attributes = base::text_hash(cluster::encode(config::Attributes()));
  grid.call('a', "count");
  give_deaths(grid, attributes, 2);
  same(grid.call('b', "total"), "1");
  require(grid.deaths['a']->suspects[0].deaths == 0, "a completed step has not cleared the agent");
  give_deaths(grid, attributes, 3);
  contains(grid.call('b', "total"), "held back");
  grid.spec.agents["x"].attributes.set("repaired", std::int64_t{1});
  grid.apply();
  grid.settle();
  same(grid.call('b', "total"), "1");
  same(grid.status('c').problem, "");
}

/// The fatal attributes are never committed, so every new leader first starts with the old ones.
OVID_SCENARIO(starting_with_earlier_attributes_clears_no_suspect) {
  const auto record = std::make_shared<cluster::DeathRecord>();
  const auto is_held = [&] {
    cluster::Quarantine process;
    process.open(record);
    process.enter({7, 1, 5});
    process.leave();
    if (process.hold(7, 2, {}, [](base::Duration least) { return least; }) > base::Duration())
      return true;
    process.enter({7, 2, 5});
    return false;
  };
  for (int death = 0; death < 3; ++death) require(!is_held(), "it is held back too early");
  require(is_held(), "it is not held back");
}

OVID_SCENARIO(starting_clears_no_suspect_that_dies_later) {
  ProbeGrid grid;
  const cluster::Quarantine::Suspect fatal_timer{
      grid.group('a'), base::text_hash(cluster::encode(config::Attributes())), 1,
      cluster::handler_of(agent::Timer{})};
  for (const char box : {'a', 'b', 'c'})
    grid.deaths[box] = std::make_shared<cluster::DeathRecord>();
  for (int death = 0; death < 3; ++death) {
    same(grid.call('b', "total"), "0");
    grid.kill("abc");
    for (const char box : {'a', 'b', 'c'}) grid.deaths[box]->running = fatal_timer;
    grid.start("abc");
    grid.run(1500);
  }
  contains(grid.call('b', "total"), "held back");
}

/// Counts its calls, each of which takes 30 ms.
struct SlowCounter final : agent::Agent {
  explicit SlowCounter(TestGrid& on) : grid(on) {}
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    const auto* call = std::get_if<agent::Delivery>(&event);
    if (!call) return;
    grid[grid.stepping].time += std::chrono::milliseconds(30);
    effects.send(agent::Route{{call->port.value}}, std::to_string(++count));
  }
  TestGrid& grid;
  int count = 0;
};

/// Each call is executed once and in order, and no turn executes more than a few. With a gap
/// between them, the calls become separate entries, which wait for the disks together.
inline void require_spread_burst(ProbeGrid& grid, const std::string& request, int calls,
                                 const std::function<std::string(int)>& reply, int gap_ms = 0) {
  std::vector<TestGrid::Pending> pending(static_cast<std::size_t>(calls));
  for (const char box : {'a', 'b', 'c'}) grid[box].disk_hangs = true;
  for (auto& each : pending) {
    each = grid.begin('b', request);
    grid.run(gap_ms);
  }
  for (const char box : {'a', 'b', 'c'}) grid[box].disk_hangs = false;
  std::ptrdiff_t answered = 0;
  grid.until([&] {
    const auto before = std::exchange(
        answered,
        std::ranges::count_if(pending, [](const auto& each) { return each->has_value(); }));
    require(answered - before <= 3, "a turn has executed too many slow steps");
    return answered == calls;
  });
  int count = 0;
  for (const auto& each : pending) same(grid.await(each), reply(++count));
}

OVID_SCENARIO(slow_steps_are_spread_over_turns) {
  ProbeGrid grid("probe", false, "");
  grid.kinds = app::kind_finder(
      {{{"probe"}, [&grid](const auto&) { return std::make_unique<SlowCounter>(grid); }}});
  grid.start("abc");
  grid.run(1500);
  require_spread_burst(grid, "count", 30, [](int count) { return std::to_string(count); });
}

/// Each script is charged more than the budget of a turn, but a long string makes it quick.
inline void require_spread_scripts(int gap_ms) {
  if (const auto& obstacle = agents::script_obstacle()) throw Skipped{*obstacle};
  ProbeGrid grid(kStore);
  same(grid.call('b', "put n 0"), "ok");  // opens the session
  const std::string script =
      "local s = ('x'):rep(65536) for i = 1, 100000 do end return redis.call('incr', 'n')";
  const std::string request =
      "*3\r\n$4\r\nEVAL\r\n$" + std::to_string(script.size()) + "\r\n" + script + "\r\n$1\r\n0\r\n";
  const auto reply = [](int count) { return ":" + std::to_string(count) + "\r\n"; };
  require_spread_burst(grid, request, 8, reply, gap_ms);
}

OVID_SCENARIO(costly_scripts_are_spread_over_turns) {
  require_spread_scripts(0);
}

OVID_SCENARIO(costly_scripts_in_separate_entries_are_spread_over_turns) {
  require_spread_scripts(20);
}

OVID_SCENARIO(a_call_that_waits_for_blocked_disks_names_them) {
  ProbeGrid grid(kStore);
  grid['a'].disk_hangs = grid['c'].disk_hangs = true;
  grid.call('b', "put k v");
  same(grid.call('b', "put k w"),
       "not executed: box b reaches too few working disks of x; the disk of box a is blocked; "
       "the disk of box c is blocked");
}

OVID_SCENARIO(a_failed_call_names_what_its_box_cannot_reach) {
  ShardedStoreGrid grid(1);
  grid.cut('c', 'a');
  same(grid.call('c', "put k v"), "not executed: box c reaches no leader of x");
  grid.cut('c', 'b');
  same(grid.call('c', "put k v"), "not executed: box c cannot reach a majority of x");
}

/// The votes queue behind the large calls of their boxes, so nothing is decided for seconds.
OVID_SCENARIO(a_group_that_is_only_slow_leaves_no_outcome_unknown) {
  ShardedStoreGrid grid(1);
  for (const char box : {'b', 'c'}) same(grid.call(box, "put k v"), "ok");
  std::vector<TestGrid::Pending> calls;
  for (const char box : {'b', 'c'}) grid[box].bytes_per_round = 3500;
  for (int i = 0; i < 12; ++i, grid.run(100))
    calls.push_back(grid.begin(i % 2 == 0 ? 'b' : 'c',
                               "put k" + std::to_string(i) + " " + std::string(530'000, 'v'), "x",
                               cluster::Calls::kReplyTimeout));
  grid.run(3000);
  for (const char box : {'b', 'c'}) grid[box].bytes_per_round = 0;
  for (const TestGrid::Pending& call : calls) same(grid.await(call), "ok");
}

OVID_SCENARIO(a_call_to_a_slow_group_still_ends_at_its_timeout) {
  ShardedStoreGrid grid(1);
  same(grid.call('b', "put k v"), "ok");
  grid['a'].bytes_per_round = 1;
  same(grid.call('b', "put k w"), "unknown: x did not reply in time");
}

/// Box d reaches only the leader, so nothing else tells it that the group has a majority.
OVID_SCENARIO(a_leader_reports_the_progress_of_a_slow_batch_only_while_there_is_some) {
  for (const bool progresses : {true, false}) {
    ProbeGrid grid(kStore, false, "");
    grid.tuning = {};
    grid.place("abc", 3);
    grid.spec.boxes["d"] = 3;
    grid.tuning.chunk_bytes = 4096;
    grid.start("abcd");
    grid.run(3000);
    for (const char box : {'b', 'c'}) grid.cut('d', box);
    same(grid.call('d', "put k v"), "ok");
    for (const char box : {'b', 'c'}) {
      grid[box].bytes_per_round = 30;  // Each vote takes several rounds.
      grid[box].muted = !progresses;
    }
    const auto call =
        grid.begin('d', "put k " + std::string(800'000, 'v'), "x", cluster::Calls::kReplyTimeout);
    grid.run(4000);
    require(call->has_value() != progresses, "only a call without progress ends early");
    for (const char box : {'b', 'c'}) grid[box].bytes_per_round = 0;
    same(grid.await(call), progresses ? "ok" : "unknown: box d cannot reach a majority of x");
  }
}

/// Box b is distant, and the leader restarts too often to connect to it.
OVID_SCENARIO(a_restarted_replica_yields_to_connected_voters) {
  ProbeGrid grid(kStore);
  grid['b'].delay = std::chrono::milliseconds(100);
  grid.apart = {{'a', 'b'}};
  same(grid.call('b', "put k v"), "ok");
  grid.kill("a");
  const auto put = grid.begin('b', "put k w");
  for (int restart = 0; restart < 3; ++restart) {
    grid.start("a");
    grid.run(1000);
    grid.kill("a");
  }
  same(grid.await(put), "ok");
}

OVID_SCENARIO(a_lost_request_fails_its_transfer_while_others_progress) {
  cluster::TransferBudget budget;
  const auto lost = budget.open(1, {.move = 1, .transfer = 1});
  base::Time now;
  for (std::uint64_t other = 2; other < 20; ++other, now += std::chrono::seconds(1)) {
    const auto ticket = budget.open(1, {.transfer = other});
    budget.take_requests(now);
    budget.receive(1, {.transfer = other}, now);
    budget.close(ticket);
    budget.expire(now);
  }
  require(!budget.is_open(lost), "the transfer still waits");
}

OVID_SCENARIO(a_held_back_replica_keeps_its_log_and_retries) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  grid.wipe("a");  // so that its id is not that of a founder
  grid.start("a");
  grid.run(2000);
  give_deaths(grid, cluster::kLoggedAttributes, 3);
  contains(grid.status('a').problem, "held back on box a");
  const cluster::Reports& reports = grid['a'].supervisor->reports();
  require(!is_lost(grid.layout(), reports, grid.group('a')), "its data counts as lost");
  require(leader_of(reports, grid.layout().controller()).has_value(), "the controller has stopped");
  grid.run(125'000);
  same(grid.call('b', "get k"), "v");
  same(grid.status('a').problem, "");
}

}  // namespace ovid::test::scenarios
