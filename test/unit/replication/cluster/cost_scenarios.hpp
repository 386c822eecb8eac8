#pragma once

// Scenarios in which a short log takes long to execute.

#include "probe.hpp"
#include "scenario.hpp"

#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/message.hpp"
#include "replication/paxos/message.hpp"

namespace ovid::test::scenarios {

/// Agent "x" counts calls, each of which takes 10 ms on the clock of its box.
struct CostlyGrid : ProbeGrid {
  class Counter final : public agent::Agent, public agent::Snapshotting {
   public:
    explicit Counter(CostlyGrid& grid) : grid_(grid) {}
    bool needs_store() const override { return true; }
    void step(const agent::Event& event, agent::Effects& effects) override {
      if (const auto* start = std::get_if<agent::Start>(&event))
        count_ = std::stoi(std::string(start->recovered->checkpoint.value_or("0")));
      const auto* call = std::get_if<agent::Delivery>(&event);
      if (!call) return;
      grid_.clock_errors[grid_.stepping].monotonic += std::chrono::milliseconds(10);
      ++grid_.steps[grid_.stepping];
      effects.send(agent::Route{{call->port.value}}, std::to_string(++count_));
    }
    base::Rope snapshot() const override {
      base::Rope pieces(grid_.padding_pieces + 1, base::Bytes::of(std::string(4096, ' ')));
      pieces.front() = base::Bytes::of(std::to_string(count_));
      return pieces;
    }
    std::size_t state_bytes() const override { return 1; }

   private:
    CostlyGrid& grid_;
    int count_ = 0;
  };

  static constexpr std::chrono::hours kNoSnapshots{1};
  /// A turn applies slots while it receives and at its end, each time until they have cost 20 ms.
  static constexpr int kStepsPerTurnMax = 4;

  std::map<char, int> steps;
  int calls = 0;
  std::size_t padding_pieces = 0;  ///< of a snapshot

  CostlyGrid(std::string_view boxes, base::Duration snapshot_cost)
      : ProbeGrid("snapshotting", false, "") {
    kinds = app::kind_finder(
        {{{"snapshotting"}, [this](const auto&) { return std::make_unique<Counter>(*this); }}});
    tuning = {.snapshot_cost = snapshot_cost};
    place(boxes, static_cast<std::uint16_t>(boxes.size()));
    start(boxes);
    run(1500);
  }

  void count(int times) {
    for (; times > 0; --times) same(call('a', "add"), std::to_string(++calls));
  }
  /// Starts the box, and returns the steps that it takes until it has every call.
  int recover(char box) {
    steps[box] = 0;
    start({&box, 1});
    require(steps[box] <= kStepsPerTurnMax, "the log is replayed before the first turn");
    int before = steps[box];
    until([&] {
      require(steps[box] - std::exchange(before, steps[box]) <= kStepsPerTurnMax,
              "a turn has exceeded its budget");
      return has_all_calls(box);
    });
    return steps[box];
  }
  bool has_all_calls(char box) {
    return (*this)[box].supervisor->reports().contains(
               static_cast<cluster::BoxNumber>(box - 'a')) &&
           std::cmp_equal(status(box).deliveries, calls);
  }
};

OVID_SCENARIO(catching_up_obeys_the_budget_of_a_turn) {
  CostlyGrid grid("abc", CostlyGrid::kNoSnapshots);
  grid.kill("c");
  grid.count(200);
  require(grid.recover('c') == 200, "the box has not used the log");
}

OVID_SCENARIO(replaying_obeys_the_budget_of_a_turn) {
  CostlyGrid grid("a", CostlyGrid::kNoSnapshots);
  grid.count(200);
  grid.run(500);
  grid.kill("a");
  require(grid.recover('a') == 200, "the box has not used the log");
  grid.count(1);
}

OVID_SCENARIO(a_costly_log_is_replaced_by_a_snapshot) {
  CostlyGrid grid("a", cluster::Tuning().snapshot_cost);
  grid.count(450);
  grid.run(500);
  grid.kill("a");
  require(grid.recover('a') <= 110, "a restart has replayed more than a second of steps");
  grid.count(1);
}

OVID_SCENARIO(an_interrupted_replay_keeps_its_progress) {
  CostlyGrid grid("a", CostlyGrid::kNoSnapshots);
  grid.count(400);
  grid.run(500);
  grid.kill("a");
  grid.tuning = {};
  grid.steps.clear();
  grid.start("a");
  grid.until([&] { return grid.steps['a'] >= 250; });
  grid.kill("a");
  require(grid.recover('a') <= 200, "the replay has started over");
  grid.count(1);
}

OVID_SCENARIO(a_snapshot_within_a_replay_keeps_the_log_of_an_interrupted_one) {
  CostlyGrid grid("a", CostlyGrid::kNoSnapshots);
  grid.kill("a");
  grid.tuning = {.chunk_bytes = 4096, .snapshot_cost = std::chrono::seconds(3)};
  grid.padding_pieces = 500;
  grid.start("a");
  grid.count(310);
  grid.run(500);
  grid.kill("a");
  grid.tuning.snapshot_cost = std::chrono::seconds(2);
  grid.padding_pieces = 0;
  require(grid.recover('a') == 310, "the first snapshot was not interrupted");
  grid.run(500);
  grid.kill("a");
  require(grid.recover('a') < 200, "there was no second snapshot");
  grid.count(1);
}

OVID_SCENARIO(a_snapshot_is_fetched_instead_of_a_costly_log) {
  CostlyGrid grid("abc", cluster::Tuning().snapshot_cost);
  grid.kill("c");
  grid.count(500);
  require(grid.recover('c') < 100, "the box has executed most of the log");
}

inline void write_during_a_transfer(base::Duration snapshot_cost) {
  CostlyGrid grid("abc", snapshot_cost);
  grid.kill("abc");
  grid.tuning.retained_bytes = 1000;
  grid.start("ab");
  grid.run(3000);
  grid.count(50);
  grid.run(500);
  grid['c'].readable_parts = 0;
  grid.start("c");
  grid.run(2000);
  grid.count(200);
  grid.run(500);
  grid.steps.clear();
  grid['c'].readable_parts = SIZE_MAX;
  grid.until([&] { return grid.has_all_calls('c'); });
  require(grid.steps['c'] == 200, "the box has not used the decisions that it had collected");
}

OVID_SCENARIO(the_writes_during_a_transfer_need_no_second_snapshot) {
  write_during_a_transfer(CostlyGrid::kNoSnapshots);
}

OVID_SCENARIO(costly_writes_during_a_transfer_need_no_second_snapshot) {
  write_during_a_transfer(std::chrono::milliseconds(500));
}

OVID_SCENARIO(a_planned_exit_completes_the_replay) {
  CostlyGrid grid("a", CostlyGrid::kNoSnapshots);
  grid.count(200);
  grid.run(500);
  grid.kill("a");
  grid.start("a");
  grid.stop('a');
  require(grid.recover('a') == 0, "inputs are left that another version could not replay");
}

OVID_SCENARIO(a_replaying_replica_ignores_the_epochs_that_it_has_left) {
  CostlyGrid grid("abc", CostlyGrid::kNoSnapshots);
  grid.count(100);
  const cluster::ReplicaStatus old = grid.status('a');
  grid.place("abcd", 4);
  grid.start("d");
  grid.apply();
  grid.settle();
  grid.run(1000);
  require(grid.status('c').epoch > old.epoch, "the voters have not changed");
  const paxos::Slot next = grid.status('c').applied;
  grid.kill("c");
  grid.count(5);
  grid['a'].delay = grid['b'].delay = grid['d'].delay = std::chrono::milliseconds(100);
  grid.steps.clear();
  grid.start("c");
  grid.until([&] { return grid['c'].supervisor->reports().contains(0); });
  require(grid.status('c').epoch == old.epoch, "the replay has ended too early");
  // The former voters may have decided slots beyond their epoch.
  grid['c'].step(agent::Message{
      base::NodeId{0},
      cluster::tagged(cluster::Consensus{grid.group('a'), old.id, old.epoch,
                                         paxos::encode({0}, paxos::Decision{next, {}})})});
  grid.until([&] { return grid.has_all_calls('c'); });
  require(grid.steps['c'] == grid.calls, "the replica has diverged, and needed a snapshot");
}

}  // namespace ovid::test::scenarios
