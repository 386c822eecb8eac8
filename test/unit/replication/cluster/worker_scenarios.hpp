#pragma once

// Scenarios in which the workers of some boxes are starting, so that leadership must avoid them.

#include <string>
#include <string_view>

#include "application_grid.hpp"
#include "failback_scenarios.hpp"
#include "scenario.hpp"

#include "replication/cluster/layout/controller.hpp"

namespace ovid::test::scenarios {

using cluster::WorkerState;

struct WorkerGrid : background::ApplicationGrid {
  explicit WorkerGrid(std::uint16_t replicas = 3) : ApplicationGrid(1, replicas) {}

  void set(std::string_view boxes, WorkerState state) {
    for (const char box : boxes) workers[box] = state;
    run(100);
  }
  /// Starts these boxes, whose workers are slow, and begins to apply the placement.
  void add_slow_boxes(std::string_view boxes) {
    set(boxes, WorkerState::Unavailable);
    start(boxes);
    run(1000);
    apply();
    run(10'000);
  }
  std::string awaited() { return progress_of(layout(), (*this)['a'].supervisor->reports()); }
};

OVID_SCENARIO(leadership_returns_only_once_the_workers_are_ready) {
  WorkerGrid grid;
  grid.set("a", WorkerState::Unavailable);
  fail_over_and_restart(grid, 'a');
  require(!comes_to_lead(grid, 'a', 15), "a box without a handler worker leads");
  grid.set("a", WorkerState::WithoutTasks);
  require(!comes_to_lead(grid, 'a', 15), "a box without a task worker leads");
  grid.set("a", WorkerState::Ready);
  require(comes_to_lead(grid, 'a', 12), "leadership has not returned");
}

OVID_SCENARIO(an_election_prefers_the_box_with_the_best_workers) {
  for (const char best : {'b', 'c'})
    for (const WorkerState state : {WorkerState::Ready, WorkerState::WithoutTasks})
      for (const bool is_planned : {true, false}) {
        WorkerGrid grid;
        grid.set("bc", WorkerState::Unavailable);
        grid.set({&best, 1}, state);
        is_planned ? grid.stop('a') : grid.kill("a");
        require(!comes_to_lead(grid, best == 'b' ? 'c' : 'b', 1), "the worse box leads");
        require(grid.status(best).leads, "no box leads");
      }
}

OVID_SCENARIO(a_box_leads_although_no_worker_starts_and_yields_to_the_first_that_does) {
  WorkerGrid grid;
  grid.set("abc", WorkerState::Unavailable);
  grid.kill("abc");
  grid.start("abc");
  grid.run(100);
  require(comes_to_lead(grid, 'a', 3), "the preferred box does not lead");
  const paxos::Ballot ballot = grid.status('a').ballot;
  grid.run(10'000);
  require(grid.status('a').leads && grid.status('a').ballot == ballot, "leadership flaps");
  grid.set("c", WorkerState::WithoutTasks);
  require(comes_to_lead(grid, 'c', 3), "the only box with a handler worker does not lead");
  grid.set("b", WorkerState::Ready);
  require(comes_to_lead(grid, 'b', 3), "the only box with a task worker does not lead");
}

OVID_SCENARIO(a_draining_box_with_workers_leads_before_one_without) {
  WorkerGrid grid;
  grid.place("abcde", 5);
  grid.add_slow_boxes("de");
  grid.set("b", WorkerState::Unavailable);
  grid['c'].supervisor->drain();
  grid.run(100);
  grid.kill("a");
  require(!comes_to_lead(grid, 'b', 1) && grid.status('c').leads, "the wrong box leads");
}

OVID_SCENARIO(a_leader_without_a_worker_yields_to_one_that_keeps_restarting) {
  WorkerGrid grid;
  grid.set("abc", WorkerState::Unavailable);
  for (int i = 0; i < 20; ++i) {
    grid.set("c", WorkerState::Ready);
    grid.set("c", WorkerState::Restarting);
  }
  require(grid.status('c').leads, "the box without a worker still leads");
}

OVID_SCENARIO(leadership_moves_as_usual_if_no_box_has_a_task_worker) {
  WorkerGrid grid;
  grid.set("abc", WorkerState::WithoutTasks);
  fail_over_and_restart(grid, 'a');
  require(comes_to_lead(grid, 'a', 12), "leadership has not returned");
  grid['a'].sync_rounds = 100;
  for (int i = 0; i < 8; ++i, grid.run(1000)) grid.begin('b', "Box/1/act");
  require(grid.status('b').leads, "the slow disk still leads");
}

OVID_SCENARIO(a_leader_outlasts_a_restart_of_its_worker_but_not_a_failed_start) {
  WorkerGrid grid;
  grid.set("a", WorkerState::Restarting);
  grid.run(10'000);
  require(grid.status('a').leads, "a restart has moved the leadership");
  grid.set("a", WorkerState::Unavailable);
  grid.run(300);
  require(grid.status('b').leads || grid.status('c').leads, "no other box leads");
}

OVID_SCENARIO(a_stopping_leader_serves_until_another_box_has_its_workers) {
  for (const bool do_they_start : {true, false}) {
    WorkerGrid grid;
    grid.set("bc", WorkerState::Unavailable);
    grid.set("a", do_they_start ? WorkerState::Restarting : WorkerState::Ready);
    for (int ms = 0; ms < 20'000; ms += 10, grid.run(10))
      require(!grid['a'].supervisor->drain() && grid.status('a').leads, "the leader has given up");
    contains(grid.call('b', "Box/1/act"), "ok ");
    if (do_they_start) grid.set("c", WorkerState::Ready);
    grid.run(do_they_start ? 200 : 3000);
    require(grid['a'].supervisor->drain(), "the box still waits");
    require(grid.status('c').leads == do_they_start, "the wrong box leads");
  }
}

OVID_SCENARIO(replicas_move_only_once_one_of_their_new_boxes_has_its_workers) {
  WorkerGrid grid;
  grid.place("abcdef", 3);
  grid.spec.agents["x"].boxes = {"d", "e", "f"};
  grid.add_slow_boxes("def");
  require(grid.status('a').leads, "the shard has left its only working boxes");
  contains(grid.awaited(), "none of its new boxes has started its workers");
  grid.set("f", WorkerState::Ready);
  require(comes_to_lead(grid, 'f', 2), "the box with workers does not lead");
  grid.settle();
}

OVID_SCENARIO(entities_move_only_to_a_shard_whose_leader_has_a_worker) {
  WorkerGrid grid(1);
  grid.place("abcd", 1, 4);
  grid.add_slow_boxes("d");
  contains(grid.awaited(), "on box d to start");
  grid.set("d", WorkerState::WithoutTasks);
  contains(grid.awaited(), "on box d to start");
  grid.set("d", WorkerState::Ready);
  grid.settle();
}

OVID_SCENARIO(a_new_shard_is_led_by_a_box_with_workers) {
  WorkerGrid grid;
  grid.place("abcd", 3, 4);
  grid.add_slow_boxes("d");
  grid.settle();
  for (const auto& [group, status] : grid['d'].supervisor->reports().at(3).replicas)
    require(!status.leads || status.code.worker == WorkerState::Ready, "the slow box leads");
}

OVID_SCENARIO(a_version_switches_only_once_a_box_has_its_workers) {
  WorkerGrid grid;
  grid.kinds = app::kind_finder({entities::kind_of("application", grid.code, 2, 2)});
  grid.set("bc", WorkerState::Unavailable);
  for (const char box : {'b', 'c'}) {
    grid.stop(box);
    grid.start({&box, 1});
    grid.run(3000);
  }
  require(grid.status('a').leads && grid.status('a').code.logged == 1, "it has switched early");
  for (int ms = 0; ms < 5000; ms += 10, grid.run(10))
    require(!grid['a'].supervisor->drain(), "the old version stops serving");
  grid.set("c", WorkerState::Ready);
  require(comes_to_lead(grid, 'c', 2), "the version has not switched");
}

OVID_SCENARIO(a_slow_disk_loses_the_leadership_only_to_a_box_with_workers) {
  WorkerGrid grid;
  grid.set("bc", WorkerState::Unavailable);
  grid['a'].sync_rounds = 100;
  for (int i = 0; i < 8; ++i, grid.run(1000)) {
    grid.begin('b', "Box/1/act");
    require(grid.status('a').leads, "leadership has moved to a box without workers");
  }
  grid.set("c", WorkerState::Ready);
  require(comes_to_lead(grid, 'c', 3), "the slow disk still leads");
}

OVID_SCENARIO(the_only_box_with_workers_leads_despite_a_slow_disk) {
  WorkerGrid grid;
  grid['b'].sync_rounds = 100;
  for (int i = 0; i < 5; ++i, grid.run(1000)) grid.begin('b', "Box/1/act");
  grid.set("ac", WorkerState::Unavailable);
  for (int i = 0; i < 5; ++i, grid.run(1000)) grid.begin('b', "Box/1/act");
  require(grid.status('b').leads, "a box without workers leads");
}

}  // namespace ovid::test::scenarios
