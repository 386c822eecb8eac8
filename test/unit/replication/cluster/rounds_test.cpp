// Which steps of an application wait for a round of clock readings, counted in virtual time.

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>

#include "application_grid.hpp"
#include <gtest/gtest.h>

#include "agents/entities/workflows/workflow_text.hpp"
#include "replication/cluster/replica/term.hpp"

namespace ovid::test::background {
namespace {

/// Box a leads, far from the others. `act` starts a workflow of three tasks for the key "w".
struct DistantWorkflows : ApplicationGrid {
  static constexpr auto kRoundTrip = 160ms;

  DistantWorkflows() {
    code->task().give_up_after = 20s;
    const auto advance = [this](const Event& event, entities::Environment&, Outcome& outcome) {
      if (event.entity.key != "w") return;
      const bool ends = ++steps == 4;
      outcome.awaited = ends ? "" : "the task work";
      outcome.state = ends ? R"({"#workflow":{"format":1,"end":{"result":1}}})"
                           : R"({"#workflow":{"format":1,"arguments":[]}})";
      if (ends)
        outcome.timers = {{entities::kForgetMethod, "[]", 20s}};
      else
        outcome.tasks = {{"work", "[]", entities::Continuation{entities::kReplyMethod, "[0]"}}};
    };
    code->behaviors = {{"act", advance}, {entities::kReplyMethod, advance}};
    (*this)['a'].delay = kRoundTrip / 2 - 10ms;
    call('a', "Box/other/act");  // The first call of a box opens its session.
    run(6000);
  }

  std::size_t count(entities::Space space) {
    for (const char box : {'a', 'b', 'c'})
      if (const auto& supervisor = (*this)[box].supervisor)
        if (const cluster::Term* term = supervisor->term(group(box)))
          return usage_of(term->committed().table(), space).entries;
    throw std::runtime_error("the shard has no leader");
  }
  void run_workflow() {
    begin('a', "Box/w/act");
    until([&] {
      tasks->end_all({.text = "1"});
      return count(entities::Space::Timer) == 1;
    });
  }
  /// Rounding down leaves out the syncs and the turns.
  std::int64_t round_trips(const std::function<void()>& work) {
    const base::Time began = now();
    work();
    return (now() - began) / kRoundTrip;
  }
  std::int64_t round_trips_of(const std::string& request) {
    return round_trips([&] { same(call('a', request), "ok null"); });
  }
  void set_timer(const std::string& method, base::Duration delay) {
    code->on_act([=](Outcome& outcome) { outcome.timers = {{method, "[]", delay}}; });
    same(call('a', "Box/t/act"), "ok null");
    code->behaviors.clear();
  }

  int steps = 0;
};

TEST(Rounds, AWorkflowAndTheNextCallWaitOnlyForTheirCommits) {
  DistantWorkflows grid;
  EXPECT_EQ(grid.round_trips([&] { grid.run_workflow(); }), 4);
  EXPECT_EQ(grid.round_trips_of("Box/other/act"), 1);
  grid.until([&] { return grid.count(entities::Space::Provisional) == 0; });
  EXPECT_EQ(grid.round_trips_of("Box/other/act"), 1);
}

TEST(Rounds, OnlyAnEventThatRacesATimeoutKeepsItsRound) {
  DistantWorkflows grid;
  grid.set_timer(entities::kTimeoutMethod, 1h);
  grid.run(7000);
  EXPECT_EQ(grid.round_trips_of("Box/other/act"), 1);
  EXPECT_EQ(grid.round_trips_of("Box/t/act"), 2);
}

TEST(Rounds, RareTimersCostTheGroupNoTime) {
  DistantWorkflows grid;
  const auto lag = [&] {
    grid.set_timer("ring", 1h);
    const cluster::Machine& shard = grid['a'].supervisor->term(grid.group('a'))->committed();
    return grid.now().time_since_epoch() - shard.state().timestamp.time.elapsed;
  };
  const base::Duration first = lag();
  for (int i = 0; i < 4; ++i) {
    grid.run(7000);
    EXPECT_LT(base::in_ms(lag() - first), 100);
  }
}

TEST(Rounds, AProvisionalDeadlineSurvivesAFailoverAndAWrongClock) {
  using entities::Space;
  for (const Space space : {Space::TaskIndex, Space::Timer}) {
    DistantWorkflows grid;
    grid.steps = space == Space::Timer ? 3 : 0;
    const base::Time sent = grid.now();
    grid.call('a', "Box/w/act");
    ASSERT_EQ(grid.count(Space::Provisional), 1U);
    grid.kill("a");
    grid.clock_errors['b'] = {1h, 1h};
    grid.run(3000);
    grid.until([&] { return grid.count(space) == 0; });
    EXPECT_GE(base::in_ms(grid.now() - sent), 20'000);
    EXPECT_LT(base::in_ms(grid.now() - sent), 23'000);
  }
}

TEST(Rounds, DatesAreCurrentAfterAnIdlePeriod) {
  DistantWorkflows grid;
  grid.run(60'000);
  const base::Duration sent = TestGrid::kEpoch + grid.now().time_since_epoch();
  grid.call('a', "Box/w/act");
  const std::string page = grid.call('a', text_of(entities::Request(entities::Visit{})));
  const entities::Item item = cluster::decode_stored<entities::Page>(page.substr(3)).items.at(0);
  EXPECT_LT(std::chrono::abs(sent - item.wait.value().unix_time),
            250ms + DistantWorkflows::kRoundTrip);
}

}  // namespace
}  // namespace ovid::test::background
