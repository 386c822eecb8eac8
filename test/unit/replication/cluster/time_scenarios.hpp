#pragma once

// Scenarios for the time of steps.

#include <chrono>

#include "probe.hpp"
#include "scenario.hpp"

#include "agents/kvs/resp.hpp"
#include "agents/kvs/transaction.hpp"
#include "replication/cluster/machine/group_clock.hpp"
#include "runtime/operator/restore.hpp"

namespace ovid::test::scenarios {

/// Holds one lease, in the last slot. "left" and "unix" are read-only, and reply in milliseconds.
/// "count" is read-only too, and needs no time.
class LeaseProbe : public agent::Agent, public agent::Shardable {
 public:
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      end_ = base::Duration(std::stoll(std::string(start->recovered->checkpoint.value_or("0"))));
    if (std::holds_alternative<agent::Start>(event)) effects.note(base::Severity::Info, "started;");
    const auto* call = std::get_if<agent::Delivery>(&event);
    if (!call) return;
    base::Duration reply = std::chrono::milliseconds(count_);
    if (call->contents == "add") ++count_;
    if (call->contents == "take") save(effects.step_time().elapsed + kLease, effects);
    if (call->contents == "left") reply = end_ - effects.step_time().elapsed;
    if (call->contents == "unix") reply = effects.step_time().unix_time;
    if (call->contents == "choose") reply = std::chrono::milliseconds(effects.choose(1U << 30));
    effects.send(agent::Route{{call->port.value}}, std::to_string(reply.count() / 1'000'000));
  }
  base::Rope export_slots(agent::SlotRange slots) const override {
    if (!slots.contains(ShardedProbe::kKey.first)) return {};
    return {base::Bytes::of(std::to_string(end_.count()))};
  }
  void import_piece(std::string_view /*piece*/, agent::Effects& /*effects*/) override {}
  void import_shifted(std::string_view piece, base::Duration shift,
                      agent::Effects& effects) override {
    save(base::Duration(std::stoll(std::string(piece))) + shift, effects);
  }
  void drop_slots(agent::SlotRange /*slots*/, agent::Effects& /*effects*/) override {}

  static constexpr std::chrono::milliseconds kLease{60'000};

 protected:
  base::Duration end_{};

 private:
  void save(base::Duration end, agent::Effects& effects) {
    effects.checkpoint(std::to_string((end_ = end).count()));
  }

  int count_ = 0;
};

class SnapshottingLease final : public LeaseProbe, public agent::Snapshotting {
 public:
  base::Rope snapshot() const override { return {base::Bytes::of(std::to_string(end_.count()))}; }
  std::size_t state_bytes() const override { return 1; }
};

class LeaseGrid : public ProbeGrid {
 public:
  explicit LeaseGrid(cluster::Logging logging = cluster::Logging::Effects, bool is_volatile = false)
      : ProbeGrid("probe", false, "") {
    const auto make = [logging](const auto&) -> std::unique_ptr<agent::Agent> {
      if (logging == cluster::Logging::Inputs) return std::make_unique<SnapshottingLease>();
      return std::make_unique<LeaseProbe>();
    };
    const auto scope = [](std::string_view text) {
      return agent::Scope{.slots = ShardedProbe::kKey,
                          .read_only = text != "take" && text != "add" && text != "choose"};
    };
    kinds = app::kind_finder({{.type = {"probe"}, .make = make, .traits = {is_volatile, scope}}});
    spec.agents["x"].logging = logging;
    start("abc");
    run(1500);
  }

  char leader() {
    return static_cast<char>('a' +
                             leader_of((*this)['b'].supervisor->reports(), group('b')).value());
  }
  void take() {
    taken_ = now();
    call('b', "take");
  }
  /// The lease does not end early, and at most `late_ms` late.
  void check_lease(int late_ms, int line = __builtin_LINE()) {
    const std::chrono::milliseconds left(std::stoll(call('b', "left")) + 1);
    const double late = base::in_ms(left - (LeaseProbe::kLease - (now() - taken_)));
    require(late >= 0 && late <= late_ms, "late by " + std::to_string(late) + " ms", line);
  }

 private:
  base::Time taken_{};
};

OVID_SCENARIO(time_passes_across_failovers_and_restarts) {
  for (const auto logging : {cluster::Logging::Effects, cluster::Logging::Inputs}) {
    LeaseGrid grid(logging);
    grid.run(3000);
    grid.take();
    for (int i = 0; i < 30; ++i) grid.check_lease(250);
    grid.run(3000);
    const std::string leader(1, grid.leader());
    grid.kill(leader);
    grid.run(2000);
    grid.start(leader);
    grid.run(2000);
    grid.check_lease(300);
    grid.kill("abc");
    grid.run(10'000);
    grid.start("abc");
    grid.run(1500);
    grid.check_lease(400);
  }
}

OVID_SCENARIO(an_outage_right_after_the_first_deadline_is_counted) {
  for (const auto logging : {cluster::Logging::Effects, cluster::Logging::Inputs}) {
    LeaseGrid grid(logging);
    grid.run(3000);
    grid.take();
    grid.kill("abc");
    grid.run(10'000);
    grid.start("abc");
    grid.run(1500);
    grid.check_lease(500);
  }
}

OVID_SCENARIO(equal_calls_in_one_batch_choose_independently) {
  for (const auto logging : {cluster::Logging::Effects, cluster::Logging::Inputs}) {
    LeaseGrid grid(logging);
    const auto one = grid.begin('b', "choose"), other = grid.begin('b', "choose");
    require(std::stol(grid.await(one)) != std::stol(grid.await(other)), "both chose alike");
  }
}

OVID_SCENARIO(a_box_that_was_busy_does_not_blame_its_peers) {
  LeaseGrid grid;
  grid.call('b', "add");
  const auto call = grid.begin('b', "add");
  grid.run(10);
  grid['b'].time += std::chrono::seconds(3);
  for (const char peer : {'a', 'c'}) grid.cut('b', peer);  // The stall has ended its sessions.
  contains(grid.await(call), "box b is too busy");
}

OVID_SCENARIO(a_restart_that_waits_for_the_clocks_happens_once) {
  LeaseGrid grid(cluster::Logging::Effects, true);
  grid.kill("abc");
  grid.start("abc");
  grid.run(1500);
  const std::string log = grid['a'].log + grid['b'].log + grid['c'].log;
  contains(log, "started;");
  require(log.find("started;") == log.rfind("started;"), log);
}

OVID_SCENARIO(one_wrong_clock_ends_no_lease) {
  for (const char wrong : {'a', 'b', 'c'}) {
    LeaseGrid grid;
    grid.take();
    grid.run(1000);
    grid.clock_errors[wrong] = {std::chrono::hours(1), std::chrono::hours(1)};
    grid.run(1000);
    grid.check_lease(300);
    const std::chrono::milliseconds unix_time(std::stoll(grid.call('b', "unix")));
    const base::Duration behind = TestGrid::kEpoch + grid.now().time_since_epoch() - unix_time;
    require(behind.count() >= 0 && behind < std::chrono::seconds(1), "Unix time is wrong");
    const auto warnings = clock_warnings(grid['b'].supervisor->reports());
    require(warnings.size() == 1, "expected one warning");
    contains(warnings[0], std::string("box ") + wrong + ": its clock is 3600 s ahead of");
  }
}

/// Only the clock of voter 1 is wrong. Voter 0 misses a round that counts too little.
OVID_SCENARIO(a_voter_that_missed_a_round_keeps_no_uncounted_time) {
  using std::chrono::seconds;
  const cluster::Voters voters{{0, 1}, {1, 1}, {2, 1}};
  for (const bool has_anchor : {false, true}) {
    cluster::Timestamp last;
    const auto round = [&](const std::map<cluster::BoxNumber, int>& clocks) {
      cluster::ClockRound read{.leader = 1, .reached = last.time.elapsed};
      for (const auto& [box, shown] : clocks) read.readings[box] = {seconds(shown)};
      read.began = read.ended = read.readings.extract(1).mapped();
      last = fresh_timestamp(last, read, voters);
      return last.time.elapsed;
    };
    if (has_anchor) round({{0, 0}, {1, 0}, {2, 0}});
    const base::Duration taken = round({{1, 0}, {2, 30}});
    require(round({{0, 31}, {1, 9000}, {2, 31}}) - taken <= seconds(1), "the time has leapt");
  }
}

OVID_SCENARIO(a_clock_that_regains_lost_time_ends_no_lease) {
  for (const char wrong : {'a', 'b', 'c'}) {
    LeaseGrid grid;
    grid['c'].delay = std::chrono::milliseconds(20);
    grid.take();
    grid.run(1000);
    for (int lost_ms = 20; lost_ms <= 100; lost_ms += 40) {
      grid.clock_errors[wrong].monotonic -= std::chrono::milliseconds(lost_ms);
      const base::Time sent = grid.now();
      grid.call('a', "take");
      grid.clock_errors[wrong].monotonic += std::chrono::seconds(1);
      const std::chrono::milliseconds left(std::stoll(grid.call('a', "left")));
      // The step was taken at least one commit of 30 ms ago.
      require(left + (grid.now() - sent) >= LeaseProbe::kLease + std::chrono::milliseconds(30),
              "the lease ends early");
    }
  }
}

OVID_SCENARIO(a_busy_group_loses_no_time_to_jitter) {
  LeaseGrid grid;
  grid.take();
  for (int i = 0; i < 60; ++i) {
    grid[i % 2 ? 'b' : 'c'].delay = std::chrono::milliseconds(10);
    grid[i % 2 ? 'c' : 'b'].delay = {};
    grid.call('a', "left");
  }
  grid.check_lease(500);
}

OVID_SCENARIO(one_slow_clock_is_outvoted) {
  for (const char slow : {'a', 'b'}) {
    LeaseGrid grid;
    grid['c'].delay = std::chrono::milliseconds(10);  // so that b replies first
    grid.take();
    for (const base::Time began = grid.now(); grid.now() < began + std::chrono::seconds(8);) {
      const auto call = grid.begin('a', "left");
      for (int i = 0; i < 30; ++i, grid.run(10))
        grid.clock_errors[slow].monotonic -= std::chrono::milliseconds(5);
      grid.await(call);
    }
    grid.check_lease(1000);
  }
}

OVID_SCENARIO(a_key_that_expired_during_an_outage_is_not_served) {
  ProbeGrid grid(kStore);
  same(grid.call('a', "*5\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n$2\r\nEX\r\n$1\r\n5\r\n"),
       "+OK\r\n");
  grid.run(1500);
  grid.kill("abc");
  grid.run(10'000);
  grid.start("abc");
  same(grid.call('b', "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"), "$-1\r\n");
}

OVID_SCENARIO(time_passes_while_a_majority_fails_in_turn) {
  LeaseGrid grid;
  grid.take();
  grid.run(1000);
  grid.kill("a");
  grid.run(1000);
  grid.check_lease(500);
  grid.kill("c");
  grid.run(10'000);
  grid.start("a");
  grid.run(1500);
  grid.check_lease(800);
}

OVID_SCENARIO(a_distant_leader_reads_the_clocks_only_for_likely_uses) {
  LeaseGrid grid;
  grid['a'].delay = std::chrono::milliseconds(80);
  const auto latency = [&](int calls) {
    std::vector<TestGrid::Pending> open;
    for (int i = 0; i < calls; ++i, grid.run(30)) open.push_back(grid.begin('a', "add"));
    const base::Time sent = grid.now();
    grid.call('a', "add");
    return base::in_ms(grid.now() - sent);
  };
  grid.call('a', "take");
  grid.run(1000);
  require(latency(1) < 2.5 * 180, "a call waits for the round of another");
  grid.run(6000);
  require(latency(0) < 1.5 * 180, "a call waits for a round although the time is not in use");
}

OVID_SCENARIO(a_correction_of_unix_time_ends_no_lease) {
  LeaseGrid grid;
  grid.take();
  for (const char box : {'a', 'b', 'c'}) grid.clock_errors[box].wall = std::chrono::hours(1);
  grid.run(1500);
  grid.kill("abc");
  grid.start("abc");
  grid.run(1500);
  grid.check_lease(400);
  const std::string reached = grid.call('b', "unix");
  grid.clock_errors.clear();
  grid.run(1000);
  require(std::stoll(grid.call('b', "unix")) >= std::stoll(reached), "Unix time went backwards");
  grid.check_lease(400);
}

OVID_SCENARIO(a_busy_distant_group_notices_a_correction_of_unix_time) {
  LeaseGrid grid;
  grid['a'].delay = grid['b'].delay = std::chrono::milliseconds(60);
  const auto keep_busy = [&](int ms) {
    for (; ms > 0; ms -= 100, grid.run(100)) grid.begin('a', "add");
  };
  grid.take();
  keep_busy(6000);
  for (const char* box : {"b", "c"}) {
    grid.kill(box);
    grid.start(box);
    grid['b'].delay = std::chrono::milliseconds(60);
    keep_busy(2000);
  }
  for (const char box : {'a', 'b', 'c'}) grid.clock_errors[box].wall = std::chrono::hours(1);
  keep_busy(2000);
  grid.check_lease(2000);
}

OVID_SCENARIO(a_correction_is_noticed_while_unix_time_stands_still) {
  LeaseGrid grid;
  grid.take();
  const auto set_walls = [&](int hours) {
    for (const char box : {'a', 'b', 'c'}) grid.clock_errors[box].wall = std::chrono::hours(hours);
    grid.run(1500);
  };
  set_walls(-24);
  grid.take();
  set_walls(-22);
  grid.kill("abc");
  grid.start("abc");
  grid.run(1500);
  grid.check_lease(600);
}

OVID_SCENARIO(a_clock_that_lost_time_long_ago_is_outvoted) {
  LeaseGrid grid;
  grid['c'].delay = std::chrono::milliseconds(10);  // so that b replies first
  for (int i = 0; i < 30; ++i) grid.take();
  grid.run(1000);
  grid.clock_errors['b'].monotonic = -std::chrono::seconds(8);
  grid.run(10'000);
  grid.check_lease(1000);
}

OVID_SCENARIO(a_lease_does_not_begin_in_the_past) {
  LeaseGrid grid(cluster::Logging::Inputs);
  grid.run(5000);  // the first use of the time finds it stale
  grid.take();
  grid.check_lease(250);
  for (int delay = 0; delay < 50; delay += 10) {  // amid calls that need no time
    grid.run(6000);
    grid.begin('b', "add");
    grid.run(20 + delay);
    grid.take();
    grid.check_lease(250);
  }
}

OVID_SCENARIO(an_idle_group_that_uses_time_writes_nothing) {
  LeaseGrid grid;
  grid.take();
  grid.clock_errors['c'].wall = std::chrono::hours(1);
  grid.run(1500);
  const std::uint64_t applied = grid.status('a').applied;
  grid.run(8000);
  same(grid.call('b', "count"), "0");
  grid.run(500);
  require(grid.status('a').applied == applied, "the log has grown");
  grid.call('b', "left");
  grid.run(500);
  require(grid.status('a').applied > applied, "a read used the time without the log");
}

OVID_SCENARIO(reads_keep_their_order_if_one_needs_the_time) {
  LeaseGrid grid;
  std::vector<std::string> results;
  cluster::Calls& calls = grid['b'].supervisor->calls();
  const auto client = calls.connect(
      "x", [&](const cluster::Result& result) { results.push_back(result.text); },
      std::chrono::seconds(5));
  for (const char* request : {"count", "unix", "count", "add", "count"})
    calls.call(client, request);
  grid.until([&] { return results.size() == 5; });
  same(results[0] + results[2] + results[3] + results[4], "0001");
  require(std::stoll(results[1]) > 0, "no Unix time");
}

OVID_SCENARIO(a_move_and_a_backup_carry_the_remaining_time) {
  LeaseGrid grid;
  grid.take();
  grid.clock_errors = {{'a', {.wall = std::chrono::hours(1)}},
                       {'b', {.wall = std::chrono::hours(1)}}};
  grid.run(4000);
  const cluster::GroupId before = grid.layout().owner("x", ShardedProbe::kKey).group;
  grid.place("abc", 3, 2);
  grid.apply();
  grid.settle();
  require(grid.layout().owner("x", ShardedProbe::kKey).group != before, "the lease has not moved");
  grid.check_lease(1000);

  LeaseGrid source;
  source.take();
  source.run(10'000);
  std::vector<cluster::Image> images;
  source[source.leader()].supervisor->backup(
      source.group('a'), [&](auto capture) { images.push_back(capture.value().image.listed()); });
  source.until([&] { return !images.empty(); });
  LeaseGrid target;
  target.clock_errors['a'].wall = std::chrono::hours(1);
  target.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", images, true, token);
  });
  target.settle();
  const auto left = std::stoll(target.call('b', "left"));
  require(left > 46'000 && left < 50'500, "left: " + std::to_string(left));
  const std::chrono::milliseconds unix_time(std::stoll(target.call('b', "unix")));
  require(unix_time < TestGrid::kEpoch + std::chrono::minutes(1), "one box has set the Unix time");
}

OVID_SCENARIO(a_restore_that_reshards_revives_no_expired_key) {
  ProbeGrid grid(kStore);
  const auto deadline =
      (TestGrid::kEpoch + grid.now().time_since_epoch()) / std::chrono::seconds(1);
  const std::string key = "{3560}";  // in slot 0, which does not move
  grid.call('a', resp::command({"SET", key, "valid", "EXAT", std::to_string(deadline + 2)}));
  std::vector<cluster::Image> images;
  grid['a'].supervisor->backup(
      grid.group('a'), [&](auto capture) { images.push_back(capture.value().image.listed()); });
  grid.place("abc", 3, 2);
  grid.apply();
  grid.settle();
  grid.run(3000);
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", images, true, token);
  });
  bool has_read_during_move = false;
  while (grid.layout().change) {
    const std::string reply = grid.call('b', resp::command({"GET", key}));
    require(reply.find("valid") == std::string::npos, "the key is back");
    has_read_during_move |= reply == resp::kNull && grid.layout().move;
  }
  require(has_read_during_move, "no read was answered during the resharding");
}

/// A store on a, b and c that is about to get a second shard, with a majority on d and e.
class SplittingStore : public ProbeGrid {
 public:
  SplittingStore() : ProbeGrid(kStore) {}

  /// Keys in the slots of the first or the second move.
  static std::vector<std::string> keys_of_move(int move, std::size_t count) {
    std::vector<std::string> keys;
    for (int i = 0; keys.size() < count; ++i)
      if (const std::string key = std::to_string(i); agent::hash_slot(key) / 2048 == 3 + move)
        keys.push_back(key);
    return keys;
  }
  void split() {
    place("abcde", 3, 2);
    start("de");
    apply();
  }
  bool moves(const std::string& key) {
    return layout().move && layout().move->slots.contains(agent::hash_slot(key));
  }
  /// Until the first few of the keys that move with this one have arrived.
  void split_until_importing(const std::string& key) {
    split();
    until([&] { return moves(key); });
    const cluster::GroupId target = layout().move->to;
    const TestBox& box = (*this)['a'];
    until([&] { return most_advanced(box.supervisor->reports(), target)->bytes > 10'000; });
  }
  void set(const std::string& key, int ms, const std::string& value = "v") {
    deadlines_[key] = now() + std::chrono::milliseconds(ms);
    same(call('a', resp::command({"SET", key, value, "PX", std::to_string(ms)})), "+OK\r\n");
  }
  std::string get(const std::string& key) { return call('a', resp::command({"GET", key})); }
  /// The key does not expire early, and less than a second late.
  void check_deadline(const std::string& key, int line = __builtin_LINE()) {
    const std::string reply = call('a', resp::command({"PTTL", key}));
    const std::chrono::milliseconds left(std::stoll(reply.substr(1)));
    const double late = base::in_ms(now() + left - deadlines_.at(key));
    require(late >= 0 && late < 1000, "late by " + std::to_string(late) + " ms", line);
  }

 private:
  std::map<std::string, base::Time> deadlines_;
};

OVID_SCENARIO(a_stalled_move_stops_no_expiry) {
  SplittingStore grid;
  const std::string staying = "{3560}";
  const std::vector<std::string> moving = SplittingStore::keys_of_move(1, 2);
  grid.set(moving[0], 12'000);
  grid.set(moving[1], 90'000);
  grid.split();
  grid.until([&] { return grid.moves(moving[0]); });
  grid.kill("de");
  grid.run(2000);
  grid.set(staying, 3000);
  grid.run(2800);
  same(grid.get(staying), "$1\r\nv\r\n");
  grid.run(500);
  same(grid.get(staying), "$-1\r\n");
  grid.run(10'000);
  require(grid.moves(moving[0]), "the move has not stalled");

  grid.set(staying, 300);
  for (const char box : {'a', 'b', 'c'}) grid[box].disk_hangs = true;
  grid.run(1200);
  const auto read = grid.begin('a', resp::command({"GET", staying}));
  grid.run(200);
  for (const char box : {'a', 'b', 'c'}) grid[box].disk_hangs = false;
  same(grid.await(read), "$-1\r\n");

  grid.start("de");
  grid.settle();
  same(grid.get(moving[0]), "$-1\r\n");
  grid.check_deadline(moving[1]);
}

/// The imported keys have no deadlines, which would make the store ask for the time.
OVID_SCENARIO(a_slow_import_stops_no_expiry) {
  SplittingStore grid;
  const std::string arrived = SplittingStore::keys_of_move(1, 1)[0];
  const std::vector<std::string> moving = SplittingStore::keys_of_move(2, 100);
  for (const std::string& key : moving)
    grid.call('a', resp::command({"SET", key, std::string(2048, 'v')}));
  grid.split_until_importing(moving[0]);
  grid.set(arrived, 100);
  grid.run(400);
  same(grid.get(arrived), "$-1\r\n");
  require(grid.moves(moving[0]), "the import has ended too soon");
}

OVID_SCENARIO(a_collection_that_is_imported_in_parts_expires) {
  SplittingStore grid;
  const std::string key = SplittingStore::keys_of_move(1, 1)[0];
  for (int i = 0; i < 50; ++i)
    grid.call('a', resp::command({"RPUSH", key, std::string(2048, 'v')}));
  grid.call('a', resp::command({"EXPIRE", key, "20"}));
  grid.split();
  grid.settle();
  same(grid.call('a', resp::command({"LLEN", key})), ":50\r\n");
  grid.run(20'000);
  same(grid.call('a', resp::command({"LLEN", key})), ":0\r\n");
}

OVID_SCENARIO(a_slow_import_extends_no_key) {
  for (const int frozen_ms : {0, 4000}) {
    SplittingStore grid;
    const std::vector<std::string> moving = SplittingStore::keys_of_move(1, 100);
    for (const std::string& key : moving) grid.set(key, 200'000, std::string(2048, 'v'));
    grid.split_until_importing(moving[0]);
    for (const char box : {'a', 'b', 'c', 'd', 'e'}) grid[box].bytes_per_round = 1;
    grid.run(frozen_ms);
    for (const char box : {'a', 'b', 'c', 'd', 'e'}) grid[box].bytes_per_round = 0;
    require(grid.moves(moving[0]), "the import has ended too soon");
    grid.settle();
    for (const std::string& key : moving) grid.check_deadline(key);
  }
}

OVID_SCENARIO(an_import_continues_after_each_pause) {
  SplittingStore grid;
  const std::vector<std::string> moving = SplittingStore::keys_of_move(1, 100);
  for (const std::string& key : moving) grid.set(key, 200'000, std::string(2048, 'v'));
  grid.split_until_importing(moving[0]);
  int pauses = 0;
  for (; grid.moves(moving[0]); ++pauses) {
    require(pauses < 20, "the import makes no progress");
    for (const char box : {'a', 'b', 'c', 'd', 'e'}) grid[box].bytes_per_round = 1;
    grid.run(700);
    for (const char box : {'a', 'b', 'c', 'd', 'e'}) grid[box].bytes_per_round = 0;
    grid.run(500);
  }
  require(pauses > 2, "the import has ended too soon");
  grid.settle();
  for (const std::string& key : moving) grid.check_deadline(key);
}

OVID_SCENARIO(a_restore_repairs_a_wrong_date) {
  constexpr std::int64_t kDay = 86'400;
  ProbeGrid grid(kStore);
  const auto run = [&](const resp::Arguments& command) {
    return grid.call('a', resp::command(command));
  };
  const auto in = [&](std::int64_t seconds) {
    return std::to_string(
        (TestGrid::kEpoch + grid.now().time_since_epoch()) / std::chrono::seconds(1) + seconds);
  };
  const auto warnings = [&] {
    return time_warnings(grid.layout(), grid['b'].supervisor->reports());
  };
  run({"SET", "relative", "v", "EX", "600"});
  run({"SET", "far", "v", "EXAT", in(400 * kDay)});
  run({"SET", "passed", "v", "EXAT", in(kDay)});
  run({"SADD", "set", "v"});
  run({"EXPIREAT", "set", in(kDay)});
  grid.clock_errors['c'].wall = -std::chrono::hours(1);
  grid.run(1000);
  require(warnings().empty(), "one slow clock is blamed on the group");

  // The first image stands for a backup that was taken before the timer had deleted the keys.
  std::vector<cluster::Image> images;
  grid['a'].supervisor->backup(
      grid.group('a'), [&](auto capture) { images.push_back(capture.value().image.listed()); });
  grid.until([&] { return !images.empty(); });
  for (const char box : {'a', 'b', 'c'})
    grid.clock_errors[box].wall = std::chrono::seconds(365 * kDay);
  grid.run(1500);
  grid.clock_errors.clear();
  grid.run(1000);
  require(warnings().size() == 1, "expected one warning");
  contains(warnings()[0], "x: its Unix time is 3153599");
  contains(warnings()[0], "`ovid restore`");
  grid['a'].supervisor->backup(
      grid.group('a'), [&](auto capture) { images.push_back(capture.value().image.listed()); });
  grid.until([&] { return images.size() == 2; });
  images[0].time.unix_time = images[1].time.unix_time;

  grid.clock_errors['a'].wall = std::chrono::hours(2);
  for (cluster::Image& image : images) {
    app::prepare_for_restore(kStore, image);
    grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore("x", {image}, true, token);
    });
    grid.settle();
    require(warnings().empty(), "the time is still ahead");
    same(run({"EXISTS", "passed", "set"}), ":0\r\n");
    const auto left = std::stoll(run({"TTL", "relative"}).substr(1));
    require(left > 590 && left < 600, "left: " + std::to_string(left));
    require(std::stoll(run({"TTL", "far"}).substr(1)) > 399 * kDay, "a deadline has moved");
    run({"SET", "session", "v", "EXAT", in(3600)});
    same(run({"EXISTS", "session"}), ":1\r\n");
  }
}

OVID_SCENARIO(a_key_that_expires_during_its_import_ends_its_watch) {
  agents::Keyspace source;
  source.table(0).assign("k", {.string = "v", .deadline = agents::Deadline{.ms = 5}});
  const std::uint64_t token = agents::Transaction(source, {}).watch("k");
  base::Rope pieces = source.share({});
  app::cluster_kind(app::kind_of_ovid("kvs")).order_import(pieces);
  agents::Keyspace target;
  target.time.elapsed_ms = 10;
  for (const base::Bytes& piece : pieces) {
    target.load(piece.view(), {});
    agents::Transaction(target, {}).sweep();
  }
  require(!agents::Transaction(target, {}).is_unchanged("k", token), "the watch has survived");
}

}  // namespace ovid::test::scenarios
