#pragma once

// Scenarios for services of several agents.

#include <chrono>
#include <sstream>

#include "probe.hpp"
#include "scenario.hpp"

#include "replication/cluster/layout/planner.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/restore.hpp"

namespace ovid::test::scenarios {

/// Saves its balance and its debt, which it pays right after its start, once, on route 1. After the
/// call "garble" it sends a message that makes the other branch throw, whenever it reaches that.
/// The call "draw" saves a balance that depends on the box.
class Branch final : public agent::Agent {
 public:
  explicit Branch(const char& box) : box_(box) {}
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    const std::string before = saved();
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      std::istringstream checkpoint(std::string(start->recovered->checkpoint.value_or("0 0")));
      if (!(checkpoint >> balance_ >> debt_)) throw std::runtime_error("bad checkpoint");
      return effects.timer({1}, std::chrono::milliseconds(1), std::chrono::milliseconds(1));
    }
    if (std::holds_alternative<agent::Timer>(event) && debt_ > 0) {
      effects.send(agent::Route{{1}}, std::to_string(debt_));
      balance_ -= std::exchange(debt_, 0);
    }
    const auto* message = std::get_if<agent::Delivery>(&event);
    if (message && message->port.value == 1) {
      balance_ += std::stoi(std::string(message->contents));
    } else if (message) {
      garbles_ |= message->contents == "garble";
      if (message->contents == "draw") balance_ = box_;
      effects.send(agent::Route{{message->port.value}},
                   message->contents == "balance" ? std::to_string(balance_) : "ok");
    }
    const auto* reach = std::get_if<agent::Reach>(&event);
    if (garbles_ && (message || (reach && reach->agents > 0)))
      effects.send(agent::Route{{1}}, "no number");
    if (saved() != before) effects.checkpoint(saved());
  }

 private:
  std::string saved() const { return std::to_string(balance_) + " " + std::to_string(debt_); }

  const char& box_;
  int balance_ = 0;
  int debt_ = 0;
  bool garbles_ = false;
};

/// The branches "x" and "y".
class BranchGrid : public ProbeGrid {
 public:
  explicit BranchGrid(cluster::Levels supported = cluster::kLevels) : ProbeGrid("probe", true, "") {
    kinds = app::kind_finder(
        {{{"probe"}, [this](const auto&) { return std::make_unique<Branch>(stepping); }}});
    for (const char box : {'a', 'b', 'c'}) levels[box] = supported;
    start("abc");
    run(1500);
  }

  static std::vector<cluster::Image> backup(const char* checkpoint) {
    return {{cluster::SlotSet(1), true, {base::Bytes::of(checkpoint)}}};
  }
  void begin_restore(const char* x = "100 30", const char* y = "100 10") {
    operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore({{"x", backup(x)}, {"y", backup(y)}}, true, token);
    });
  }
  void await_replacement() {
    until([&] { return layout().change.value().stage == cluster::Stage::Resume; });
  }
  std::string balances() { return call('a', "balance") + " " + call('a', "balance", "y"); }
  app::Survey survey() { return {layout(), (*this)['a'].supervisor->reports()}; }
};

OVID_SCENARIO(agents_that_are_restored_together_lose_no_message) {
  BranchGrid grid;
  grid.begin_restore();
  contains(grid.survey().health().agent_pause("y"), "y is paused until x, y are all restored");
  grid.settle();
  same(grid.survey().health().agent_pause("y"), "");
  same(grid.balances(), "80 120");
}

OVID_SCENARIO(the_pause_of_a_restore_outlasts_failovers_and_restarts) {
  for (const char* boxes : {"a", "b", "c", "abc"}) {
    BranchGrid grid;
    grid.begin_restore();
    grid.await_replacement();
    grid.kill(boxes);
    grid.run(2000);
    grid.start(boxes);
    grid.settle();
    same(grid.balances(), "80 120");
  }
}

OVID_SCENARIO(agents_that_are_restored_together_stay_paused_while_they_are_cut_off) {
  BranchGrid grid;
  for (const auto& [agent, box] : {std::pair("x", "a"), std::pair("y", "b")}) {
    grid.spec.agents[agent].replicas = 1;
    grid.spec.agents[agent].boxes = {box};
  }
  grid.apply();
  grid.settle();
  grid.begin_restore();
  grid.await_replacement();
  grid.cut('a', 'b');
  grid.run(10000);
  require(grid.layout('c').is_restoring("x"), "an agent runs, but cannot reach the other");
}

OVID_SCENARIO(a_restore_replaces_all_of_its_agents_or_none) {
  BranchGrid grid;
  grid.begin_restore();
  grid.settle();
  grid.begin_restore("5 0", "a checkpoint that Start rejects");
  grid.settle();
  require(grid.layout().aborted, "the restore has completed");
  same(grid.balances(), "80 120");
}

OVID_SCENARIO(an_abort_resumes_the_agents_that_have_been_restored) {
  BranchGrid grid;
  grid.begin_restore("5 0", "6 0");
  grid.await_replacement();
  grid.until([&] {
    for (const char box : {'a', 'b', 'c'}) grid[box].supervisor->abort();
    return grid.layout().aborted;
  });
  grid.settle();
  same(grid.balances(), "5 6");
}

OVID_SCENARIO(a_survey_foresees_why_a_box_refuses_a_restore) {
  const app::RestoreOrder order{
      {{"x", "probe", BranchGrid::backup("1 0")}, {"y", "probe", BranchGrid::backup("2 0")}}};
  BranchGrid older({2, agent::kPauseLevel - 1});
  contains(foreseen_refusal(older.survey(), order), "`ovid upgrade`");
  contains(error_of([&] { older.begin_restore(); }), "`ovid upgrade`");
  BranchGrid grid;
  same(foreseen_refusal(grid.survey(), order), "");
  grid.kill("c");
  grid.run(1500);
  contains(foreseen_refusal(grid.survey(), order), "box c is down");
  contains(error_of([&] { grid.begin_restore(); }), "box c is down");
}

OVID_SCENARIO(a_survey_foresees_that_a_lost_controller_needs_all_boxes) {
  BranchGrid grid;
  grid.spec.boxes["d"] = 3;
  grid.start("d");
  grid.apply();
  grid.settle();
  grid.kill("d");
  grid.wipe("ab");
  grid.start("ab");
  grid.run(2000);
  const cluster::Change change = plan_change(grid.layout(), grid.spec);
  contains(apply_objections(grid.survey(), change, false).at(0), "rebuilding it needs box d");
  contains(foreseen_refusal(grid.survey(), {{{"x", "probe", BranchGrid::backup("1 0")}}}),
           "rebuilding it needs box d");
  contains(error_of([&] { grid.apply(); }), "rebuilding it needs box d");
}

OVID_SCENARIO(an_agent_that_throws_in_every_session_answers_calls) {
  BranchGrid grid;
  grid.call('a', "garble", "y");
  for (int i = 0; i < 8; ++i) {
    grid.run(1700);
    const base::Time began = grid.now();
    same(grid.call('b', "balance"), "0");
    require(grid.now() - began < std::chrono::milliseconds(1200), "the call has waited too long");
  }
  contains(grid.status('a').failing, "messages");
}

OVID_SCENARIO(a_checkpoint_that_differs_is_reported_and_does_not_count) {
  BranchGrid grid;
  grid.call('a', "draw");
  grid.run(500);
  contains(grid.status('b').warning, "saved a different checkpoint");
  same(grid.status('b').problem, "");
  grid.kill("a");
  same(grid.call('b', "balance"), std::to_string('a'));
}

}  // namespace ovid::test::scenarios
