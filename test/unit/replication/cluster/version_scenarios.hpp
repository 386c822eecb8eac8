#pragma once

// New code for an agent while its grid runs.

#include "probe.hpp"
#include "scenario.hpp"
#include "version_kinds.hpp"
#include <fmt/ranges.h>

#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"

namespace ovid::test::scenarios {

/// This build requires route 1.
inline constexpr std::uint32_t kBuildWithRoute = 9;

/// Runs version 1 of a tally as agent "x", which has counted "k" once.
struct VersionGrid : ProbeGrid {
  VersionGrid(const std::string& of, std::string_view boxes, std::uint16_t shards = 1)
      : ProbeGrid(of, false, ""), type(of) {
    if (type == "checkpointing") spec.agents["x"].logging = cluster::Logging::Effects;
    place(boxes, static_cast<std::uint16_t>(boxes.size()), shards);
    start_with(boxes, {1, 1});
    same(call('a', "k"), "1");
  }

  void start_with(std::string_view boxes, versions::Release release) {
    app::AgentKind kind = versions::kind(type, release);
    if (release.build == kBuildWithRoute) kind.type.destinations = {{1}};
    kinds = app::kind_finder({kind});
    start(boxes);
    run(2000);
  }
  void install(std::string_view boxes, versions::Release release) {
    for (const char box : boxes) {
      stop(box);
      start_with({&box, 1}, release);
    }
  }
  /// Returns the request that restores it. Box a must lead.
  std::function<cluster::Supervisor::Refusal(cluster::Supervisor&, std::uint64_t)> backup() {
    std::optional<cluster::Image> image;
    (*this)['a'].supervisor->backup(group('a'),
                                    [&](auto capture) { image = capture.value().image.listed(); });
    until([&] { return image.has_value(); });
    return [image](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore("x", {*image}, true, token);
    };
  }
  const cluster::Reports& reports(char at) { return (*this)[at].supervisor->reports(); }
  std::string outage(char at) { return version_outage(layout(at), reports(at), group(at)).text; }
  /// What `ovid status` would say at box a.
  std::string problems() {
    std::string all = fmt::format("{}", fmt::join(version_problems(layout(), reports('a')), ";"));
    for (const auto& [box, report] : reports('a'))
      for (const auto& [id, replica] : report.replicas) all += replica.problem;
    return all;
  }
  std::string warnings() {
    return fmt::format("{}", fmt::join(version_warnings(layout(), reports('a'), kStore), ";"));
  }

  const std::string type;
};

inline constexpr std::array kVersionedTypes{"checkpointing", "snapshotting"};

OVID_SCENARIO(a_majority_switches_the_version_and_old_code_only_votes) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "abc", 2);
    grid.install("a", {2, 2});
    same(grid.call('a', "version"), "1");
    contains(grid.warnings(), "box a has version 2; version 1 runs until a majority");
    grid.stop('b');
    same(grid.call('a', "k"), "2");  // with the vote of the new code
    grid.start_with("b", {2, 2});
    same(grid.call('c', "version"), "2");
    same(grid.call('c', "k"), "3");
    same(grid.problems(), "");
    grid.kill("b");
    same(grid.call('c', "k"), "4");  // with the vote of the old code
    grid.start_with("b", {1, 1});
    grid.kill("a");
    grid.run(5000);
    require(!grid.status('b').leads && !grid.status('c').leads, "old code leads");
    contains(grid.outage('b'), "version 2");
    grid.start_with("a", {2, 2});
    grid.install("bc", {2, 2});
    grid.kill("a");
    same(grid.call('c', "k"), "5");
  }
}

OVID_SCENARIO(a_version_that_cannot_start_leaves_the_old_one_running) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "abc");
    grid.install("ab", {2, 2, false});
    contains(grid.problems(),
             "x on a: version 2 cannot start from the state that version 1 has "
             "saved: threw: unknown format 1");
    same(grid.call('a', "version"), "1");
    same(grid.call('a', "k"), "2");
    grid.install("c", {2, 2, false});
    contains(grid.outage('a'), "it runs version 1, which none of its running boxes has");
    grid.install("abc", {2, 3});
    same(grid.call('a', "version"), "2");
    same(grid.call('a', "k"), "3");
    same(grid.problems() + grid.warnings(), "");
  }
}

OVID_SCENARIO(a_held_switch_waits_for_the_operator) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "abc", 2);
    grid.spec.max_versions["x"] = 1;
    grid.apply();
    grid.settle();
    grid.install("ab", {2, 2});
    same(grid.call('a', "version"), "1");
    same(grid.problems(), "");
    contains(grid.warnings(), "box b has version 2, but `max_version` holds the switch");
    grid.install("c", {2, 2});
    contains(grid.outage('a'), "x/shard1 is stopped: `max_version` holds the switch");
    grid.install("a", {1, 1});
    same(grid.call('a', "k"), "2");
    grid.install("a", {2, 2});
    grid.spec.max_versions["x"] = 2;
    grid.apply();
    grid.settle();
    grid.run(2000);
    same(grid.call('a', "version"), "2");
    same(grid.call('a', "k"), "3");
    same(grid.problems() + grid.warnings(), "");
    grid.install("ab", {3, 3});
    same(grid.call('a', "version"), "2");
  }
}

OVID_SCENARIO(a_restore_does_not_bypass_a_held_switch) {
  VersionGrid grid("checkpointing", "a");
  const auto restore = grid.backup();
  grid.spec.max_versions["x"] = 1;
  grid.apply();
  grid.settle();
  grid.install("a", {2, 2});
  contains(error_of([&] { grid.operate(restore); }), "above `max_version`");
}

OVID_SCENARIO(a_switch_is_held_only_with_its_level_and_a_majority) {
  VersionGrid grid("checkpointing", "abc");
  grid.spec.max_versions["x"] = 1;
  cluster::Layout layout = grid.layout();
  const auto objections = [&](const cluster::Reports& reports) {
    const auto found = cluster::objections(layout, plan_change(layout, grid.spec), reports, false);
    return fmt::format("{}", fmt::join(found, ";"));
  };
  same(objections(grid.reports('a')), "");
  contains(objections({}), "its version cannot be held");
  layout.level = 2;
  contains(objections(grid.reports('a')), "run `ovid upgrade` first");
}

OVID_SCENARIO(code_that_needs_a_route_waits_for_it) {
  for (const char* type : kVersionedTypes)
    for (const std::uint32_t version : {1U, 2U}) {
      VersionGrid grid(type, "abc");
      grid.install("ab", {version, kBuildWithRoute});
      contains(grid.problems(), fmt::format("x on b: version {} needs the route `1`", version));
      same(grid.call('a', "k"), "2");
      require(grid.status('c').leads, "code without its route leads");
      grid.spec.agents["x"].routes[1] = {{"x", 1}};
      grid.apply();
      grid.settle();
      grid.install("c", {version, kBuildWithRoute});
      same(grid.call('a', "version"), std::to_string(version));
      same(grid.problems(), "");
      grid.spec.agents["x"].routes.clear();
      grid.apply();
      grid.run(3000);
      contains(progress_of(grid.layout(), grid.reports('a')), "`1`, which the file removes");
    }
}

OVID_SCENARIO(an_agent_is_failing_until_a_call_succeeds) {
  for (const char* type : {"probe", "snapshotting"}) {
    ProbeGrid grid(type);
    const auto failing_after = [&](std::initializer_list<const char*> requests) {
      for (const char* request : requests) grid.call('a', request);
      grid.run(500);
      return grid.status('b').failing;
    };
    same(failing_after({"throw", "throw", "count", "throw", "crash"}), "");
    same(failing_after({"throw"}), "has failed its last 3 calls; in the latest it threw: boom");
    for (const char box : {'a', 'b', 'c'}) {
      grid.stop(box);
      grid.start({&box, 1});
      grid.run(2000);
    }
    contains(failing_after({}), "has failed its last 3 calls");
    same(failing_after({"count"}), "");
  }
}

OVID_SCENARIO(the_code_of_a_store_is_not_compared) {
  ProbeGrid grid(kStore);
  cluster::Reports reports = grid['a'].supervisor->reports();
  ++reports.at(1).replicas.at(grid.group('a')).code.hash;
  require(!version_warnings(grid.layout(), reports, "other").empty(), "the code does not differ");
  require(version_warnings(grid.layout(), reports, kStore).empty(), "a store causes a warning");
}

OVID_SCENARIO(a_single_replica_switches_after_a_planned_exit) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "a");
    grid.install("a", {2, 2});
    same(grid.call('a', "version"), "2");
    same(grid.call('a', "k"), "2");
  }
}

OVID_SCENARIO(inputs_wait_for_the_version_that_executed_them) {
  for (const std::string_view boxes : {"a", "abc"}) {
    VersionGrid grid("snapshotting", boxes);
    grid.kill(boxes);
    grid.start_with(boxes, {2, 2});
    grid.run(3000);
    contains(grid.outage('a'), "only version 1 may replay; start that version once on box ");
    grid.install("a", {1, 1});
    grid.install("a", {2, 2});
    same(grid.call('a', "version"), "2");
    same(grid.call('a', "k"), "2");
  }
}

OVID_SCENARIO(a_switch_waits_until_a_majority_has_the_snapshot) {
  VersionGrid grid("snapshotting", "abc");
  grid.install("b", {2, 2});
  grid.stop('c');
  same(grid.call('a', "k"), "2");
  grid.kinds = app::kind_finder({versions::kind(grid.type, {2, 2})});
  grid.start("c");
  grid.until([&] { return grid.status('b').code.is_due; });
  grid['c'].disk_hangs = true;
  grid.run(1500);
  require(grid.status('b').code.logged == 1, "only b has the snapshot of the old version");
  grid['c'].disk_hangs = false;
  grid.run(1000);
  same(grid.call('a', "version"), "2");
  same(grid.call('a', "k"), "3");
}

OVID_SCENARIO(a_replica_that_only_votes_keeps_its_log_short) {
  VersionGrid grid("snapshotting", "abc");
  grid.install("c", {2, 2});
  for (int i = 0; i < 100; ++i) grid.call('a', "k " + std::string(1000, 'x'));
  grid.run(1000);
  require(grid['c'].disk_bytes() < 40'000, "its store holds all inputs");
}

OVID_SCENARIO(changed_code_is_a_warning_until_it_agrees) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "abc");
    int count = 1;
    for (const char box : {'c', 'a', 'b'}) {
      grid.install({&box, 1}, {1, 2});
      same(grid.call('a', "k"), std::to_string(++count));
      grid.run(1000);
      same(grid.problems(), "");
      if (box != 'b') contains(grid.warnings(), "run different code as version 1");
    }
    same(grid.warnings(), "");
    for (const char box : {'b', 'c'})
      require(grid.status(box).digest == grid.status('a').digest &&
                  grid.status(box).code.lineage == grid.status('a').code.lineage,
              "a follower has kept its own state");
  }
}

OVID_SCENARIO(changed_code_that_cannot_start_gives_way_to_other_code) {
  VersionGrid grid("checkpointing", "abc");
  grid.install("abc", {2, 2});
  grid.kill("abc");
  app::AgentKind broken = versions::kind(grid.type, {2, 3});
  broken.make = versions::kind(grid.type, {1, 3}).make;
  grid.kinds = app::kind_finder({broken});
  grid.start("a");
  grid.start_with("bc", {2, 2});
  contains(grid['a'].log, "cannot start");
  same(grid.call('a', "k"), "2");
}

OVID_SCENARIO(code_that_cannot_start_from_its_snapshot_only_votes) {
  VersionGrid grid("snapshotting", "abc");
  grid.install("abc", {2, 2});
  const auto break_code = [&](std::string_view boxes) {
    app::AgentKind broken = versions::kind(grid.type, {2, 3});
    broken.make = versions::kind(grid.type, {1, 3}).make;
    grid.kinds = app::kind_finder({broken});
    for (const char box : boxes) {
      grid.stop(box);
      grid.start({&box, 1});
      grid.run(2000);
    }
  };
  same(grid.call('a', "k"), "2");
  break_code("a");
  contains(grid.problems(),
           "x on a: version 2 cannot start from its snapshot: threw: unknown format");
  contains(grid['a'].log, "unknown format 2");
  require(grid.status('a').is_failing(), "the metric does not show it");
  grid.wipe("b");  // it fails on a peer's snapshot too
  grid.start("b");
  grid.run(3000);
  contains(grid.problems(), "x on b: version 2 cannot start from its snapshot");
  same(grid.call('a', "k"), "3");
  break_code("c");
  contains(grid.outage('a'), "version 2 cannot start on any of its running boxes");
  grid.install("a", {2, 2});
  same(grid.call('a', "k"), "4");
  grid.install("bc", {2, 2});
  same(grid.problems() + grid.warnings(), "");
}

OVID_SCENARIO(corrected_code_is_not_held_back_for_the_deaths_of_its_predecessor) {
  for (const char* type : kVersionedTypes)
    for (const std::uint32_t version : {1U, 2U}) {
      VersionGrid grid(type, "a");
      grid.stop('a');
      const auto record = grid.deaths['a'] = std::make_shared<cluster::DeathRecord>();
      std::optional<cluster::DeathRecord> at_death;
      app::AgentKind fatal = versions::kind(type, {version, 2});
      fatal.make = [&, make = fatal.make](const config::Attributes& attributes) {
        if (record->running.group == 0) return make(attributes);
        if (!at_death) at_death = *record;
        throw std::runtime_error("stands for the death of the process");
      };
      grid.kinds = app::kind_finder({fatal});
      for (int death = 0; death < 3; ++death) {
        grid.start("a");
        grid.until([&] { return at_death.has_value(); });
        grid.kill("a");
        *record = *std::exchange(at_death, std::nullopt);
      }
      grid.start_with("a", {version, 2});
      contains(grid.problems(), "held back");
      grid.kill("a");
      grid.start_with("a", {version, 3});
      same(grid.problems(), "");
      same(grid.call('a', "k"), "2");
    }
}

OVID_SCENARIO(a_planned_exit_leaves_no_inputs_behind_under_load) {
  VersionGrid grid("snapshotting", "ab");
  grid.install("b", {2, 2});
  grid['a'].supervisor->shut_down({});
  grid.until([&] {
    grid.begin('b', "other");
    return grid['a'].supervisor->may_exit();
  });
  grid.kill("a");
  grid.start_with("a", {2, 2});
  same(grid.call('a', "version"), "2");
}

OVID_SCENARIO(an_old_backup_is_the_way_back) {
  for (const char* type : kVersionedTypes) {
    VersionGrid grid(type, "abc");
    const auto restore = grid.backup();
    grid.install("abc", {2, 2});
    same(grid.call('a', "k"), "2");
    grid.install("abc", {1, 1});
    grid.operate(restore);
    grid.settle();
    same(grid.call('a', "version"), "1");
    same(grid.call('a', "k"), "2");
  }
}

OVID_SCENARIO(one_box_does_not_switch_a_restored_group) {
  VersionGrid grid("checkpointing", "abc");
  const auto restore = grid.backup();
  grid.install("a", {2, 2});
  for (int tries = 0; leader_of(grid.reports('a'), grid.layout().controller()) != 0; ++tries) {
    require(tries < 5, "box a does not lead the controller");
    grid.install("bc", {1, 1});
  }
  contains(error_of([&] { grid.operate(restore); }), "complete or undo the rollout first");
}

OVID_SCENARIO(older_code_refuses_a_backup) {
  VersionGrid grid("checkpointing", "a");
  grid.install("a", {2, 2});
  const auto restore = grid.backup();
  VersionGrid other("checkpointing", "a");
  same(other.call('a', "k"), "2");
  contains(error_of([&] { other.operate(restore); }),
           "saved by version 2 of x, but the program has only version 1");
  other.install("a", {3, 3});
  other.operate(restore);
  other.settle();
  same(other.call('a', "version"), "3");
  same(other.call('a', "k"), "2");
}

OVID_SCENARIO(replicas_do_not_move_to_other_code_alone) {
  VersionGrid grid("snapshotting", "a");
  grid.install("a", {2, 2});
  grid.place("ab", 1);
  grid.spec.agents["x"].boxes = {"b"};
  grid.start_with("b", {1, 1});
  grid.apply();
  grid.run(3000);
  contains(progress_of(grid.layout(), grid.reports('a')), "none of its new boxes has version 2");
  grid.install("b", {3, 3, false});
  same(grid.call('a', "k"), "2");
  grid.install("b", {2, 2});
  grid.settle();
  same(grid.call('b', "k"), "3");
}

OVID_SCENARIO(slots_move_only_between_shards_of_one_version) {
  VersionGrid grid("checkpointing", "a");
  grid.install("a", {2, 2});
  grid.place("ab", 1, 2);
  grid.start_with("b", {1, 1});
  grid.apply();
  grid.run(3000);
  contains(progress_of(grid.layout(), grid.reports('a')), "to switch to version 2");
  require(!grid.layout().move, "slots are unavailable meanwhile");
  grid.install("b", {2, 2});
  grid.settle();
  same(grid.call('a', "k"), "2");
}

}  // namespace ovid::test::scenarios
