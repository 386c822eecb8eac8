#pragma once

// Scenarios for steps that an application postpones, because a handler is late.

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "../../agents/entities/scripted_runner.hpp"
#include "probe.hpp"
#include "scenario.hpp"

#include "agents/entities/kind.hpp"

namespace ovid::test::scenarios {

/// Every handler but the query `get` increments a counter, and replies with it. `clock` replies
/// with the time in milliseconds instead, and `arm` sets a timer.
class LateCounter final : public entities::Application {
 public:
  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    ++runs;
    entities::Outcome outcome{.text = state ? state->json : "0"};
    if (event.method != "get")
      outcome.text = outcome.state = std::to_string(std::stoi(outcome.text) + 1);
    if (event.method == "arm") outcome.timers = {{"ring", "[]", std::chrono::seconds(1)}};
    if (event.method == "clock")
      outcome.text = std::to_string(environment.now() / std::chrono::milliseconds(1));
    return outcome;
  }

  const entities::Schema& schema() const override { return schema_; }
  std::string decoding_error(const entities::EntityId&, const entities::StoredState&) override {
    return {};
  }
  entities::TaskResult fake(const entities::TaskAttempt&, entities::Environment&) override {
    return {};
  }

  int runs = 0;

 private:
  using Access = entities::Schema::Access;

  const entities::Schema schema_{{{"Counter",
                                   "Counter",
                                   {{"add", "add", Access::Public},
                                    {"arm", "arm", Access::Public},
                                    {"clock", "clock", Access::Public},
                                    {"get", "get", Access::Query}}}},
                                 {}};
};

struct LateGrid : ProbeGrid {
  LateGrid() : ProbeGrid("probe", false, "") {
    runner->is_slow = [this](const entities::Event&) { return std::exchange(is_next_late, false); };
    kinds = entities::with_runners(app::kind_finder({entities::kind_of("counter", code, 1, 1)}),
                                   [shared = runner](const auto&...) { return shared; });
    spec.agents["x"].type = "counter";
    spec.agents["x"].logging = cluster::Logging::Keyed;
    start("abc");
    run(1500);
  }
  /// Returns once the handler of the call is running.
  Pending begin_late(char at, const std::string& method) {
    is_next_late = true;
    Pending call = begin(at, "Counter/k/" + method);
    until([this] { return runner->is_late(); });
    return call;
  }

  const std::shared_ptr<LateCounter> code = std::make_shared<LateCounter>();
  const std::shared_ptr<entities::ScriptedRunner> runner =
      std::make_shared<entities::ScriptedRunner>(code);
  bool is_next_late = false;
};

OVID_SCENARIO(calls_wait_in_order_behind_a_late_handler) {
  LateGrid grid;
  const auto late = grid.begin_late('b', "add");
  const auto write = grid.begin('c', "Counter/k/add");
  grid.run(500);
  const auto read = grid.begin('c', "Counter/k/get");
  grid.run(3500);
  grid.runner->finish();
  same(grid.await(late), "ok 1");
  same(grid.await(write), "ok 2");
  same(grid.await(read), "ok 2");
  require(grid.code->runs == 3, "a handler has run again");
}

OVID_SCENARIO(calls_that_time_out_behind_a_late_handler_are_dropped) {
  LateGrid grid;
  grid.begin_late('b', "add");
  const auto abandoned = grid.begin('b', "Counter/k/add");
  grid.begin('c', "Counter/k/add");
  same(grid.await(abandoned), "unknown: x did not reply in time");
  const auto awaited = grid.begin('b', "Counter/k/add");
  grid.run(1000);
  grid.runner->finish();
  same(grid.await(awaited), "ok 2");
}

OVID_SCENARIO(a_query_whose_caller_has_gone_does_not_run_and_delays_no_other_call) {
  LateGrid grid;
  const auto late = grid.begin_late('b', "add");
  cluster::Calls& calls = grid['b'].supervisor->calls();
  const base::ClientId gone = calls.connect(
      "x", [](const cluster::Result&) {}, std::chrono::seconds(5));
  calls.call(gone, "Counter/k/get");
  grid.run(300);
  const auto first = grid.begin('b', "Counter/k/add");  // It comes after the query in the session.
  grid.run(300);
  const auto second = grid.begin('c', "Counter/k/add");
  grid.run(300);
  calls.disconnect(gone);
  grid.run(100);
  grid.runner->finish();
  same(grid.await(late), "ok 1");
  same(grid.await(first), "ok 2");
  same(grid.await(second), "ok 3");
  require(grid.code->runs == 3, "the query has run");
}

OVID_SCENARIO(a_call_that_cannot_leave_its_box_in_good_time_is_not_executed) {
  LateGrid grid;
  grid.begin_late('b', "add");
  const std::string large = R"(Counter/k/add {"a":")" + std::string(600'000, 'x') + R"("})";
  grid.begin('b', large);
  const auto sent = grid.begin('b', large);
  same(grid.call('b', "Counter/k/add"), "not executed: x is too busy with earlier calls");
  grid.runner->finish();
  same(grid.await(sent), "ok 3");
  same(grid.call('b', "Counter/k/get"), "ok 3");
}

OVID_SCENARIO(a_postponed_step_keeps_its_time_and_the_next_call_does_not) {
  LateGrid grid;
  grid.call('b', "Counter/k/clock");
  const auto late = grid.begin('b', "Counter/k/clock");
  const auto next = grid.begin_late('b', "clock");  // The entry has both calls.
  grid.run(3000);
  grid.runner->finish();
  const std::int64_t seen = std::stoll(grid.await(late).substr(3));
  // The readings of the followers' clocks may be 200 ms old.
  require(std::stoll(grid.await(next).substr(3)) >= seen + 2800, "the next call got an old time");
  require(grid.code->runs == 3, "a handler has run again");
}

OVID_SCENARIO(a_late_handler_does_not_delay_the_timer_that_it_sets) {
  LateGrid grid;
  grid.call('b', "Counter/k/arm");
  grid.run(2000);  // Once a timer has fired, the host knows its next deadline.
  const auto late = grid.begin_late('b', "arm");
  grid.run(3000);
  grid.runner->finish();
  same(grid.await(late), "ok 3");
  grid.run(500);
  same(grid.call('b', "Counter/k/get"), "ok 4");
}

OVID_SCENARIO(the_next_leader_takes_a_postponed_call_or_timer_once) {
  LateGrid grid;
  const auto late = grid.begin_late('b', "arm");
  grid.run(200);
  grid.kill("a");
  same(grid.await(late), "ok 1");
  grid.runner->finish();
  grid.start("a");
  grid.is_next_late = true;
  grid.until([&] { return grid.runner->is_late(); });
  grid.run(200);
  for (const char box : {'a', 'b', 'c'})
    if (grid.status(box).leads) {
      grid.kill({&box, 1});
      grid.start({&box, 1});
      break;
    }
  grid.run(3000);
  same(grid.call('b', "Counter/k/add"), "ok 3");
}

OVID_SCENARIO(a_late_query_runs_once_also_while_its_application_is_paused) {
  LateGrid grid;
  base::Time asked_at;
  grid.edit = [&](char /*to*/, std::string& text) {
    if (text.starts_with("reads ")) asked_at = grid.now();
  };
  const auto query = [&] {
    grid.code->runs = 0;
    const auto late = grid.begin_late('b', "get");
    grid.run(3500);
    // A paused shard makes the box ask again in each tick. A reply that crosses that is ignored.
    if (grid.layout().groups.at(grid.group('a')).paused)
      grid.until([&] { return asked_at == grid.now(); });
    grid.runner->finish();
    same(grid.await(late), "ok 0");
    require(grid.code->runs == 1, "the query has run again");
  };
  query();
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {{cluster::SlotSet(1)}}, true, token);
  });
  grid.settle();
  contains(grid.call('b', "Counter/k/add"), "is paused");
  query();
}

}  // namespace ovid::test::scenarios
