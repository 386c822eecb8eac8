#pragma once

// A grid with an application whose handlers and tasks the test controls.

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "../../agents/entities/test_shard.hpp"
#include "probe.hpp"

#include "agents/entities/kind.hpp"
#include "agents/entities/relay/relay.hpp"

namespace ovid::test::background {

using namespace std::chrono_literals;
using entities::Event;
using entities::Outcome;

struct HeldTasks final : entities::TaskRunner {
  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override {
    ++starts;
    if (on_start) on_start(attempt, on_result);
    running.push_back(std::move(on_result));
    return true;
  }
  void end_all(const entities::TaskResult& result) {
    for (const OnResult& each : std::exchange(running, {})) each(result);
  }

  std::vector<OnResult> running;
  int starts = 0;
  std::function<void(const entities::TaskAttempt&, const OnResult&)> on_start;
};

/// Agent "x" is an application whose handlers take 1 ms on the clock of their box.
struct ApplicationGrid : ProbeGrid {
  explicit ApplicationGrid(std::uint16_t shards = 1, std::uint16_t replicas = 3,
                           cluster::Levels supported = cluster::kLevels)
      : ProbeGrid("probe", false, "") {
    code->set_concurrency(10'000);
    kinds =
        app::kind_finder({entities::kind_of("application", code, 1, 1), app::kind_of_ovid("kvs")});
    make_relay = [this](cluster::Relay::Parts parts) {
      return entities::make_relay(std::move(parts), code, tasks);
    };
    tuning = {};
    spec.agents["x"].type = "application";
    spec.agents["x"].logging = cluster::Logging::Keyed;
    place("abc", replicas, shards);
    for (const char* method : {"act", "take", "done", "ring"}) on(method, {});
    levels['c'] = supported;
    start("abc");
    run(3000);
  }

  void on(const std::string& method, const std::function<void(const Event&, Outcome&)>& change) {
    code->behaviors[method] = [this, change](const Event& event, entities::Environment&,
                                             Outcome& outcome) {
      clock_errors[stepping].monotonic += 1ms;
      ++runs[event.method];
      outcome.state = "1";
      if (change) change(event, outcome);
    };
  }
  /// Runs one step of this entity with this outcome.
  void act(const std::string& key, const std::function<void(Outcome&)>& change) {
    on("act", [&](const Event& event, Outcome& outcome) {
      if (event.entity.key == key) change(outcome);
    });
    same(call('a', "Box/" + key + "/act"), "ok null");
    on("act", {});
  }
  void fan_out(const std::string& from, int count, const std::string& method = "take") {
    act(from, [&](Outcome& outcome) {
      for (int i = 0; i < count; ++i)
        outcome.sends.push_back({{"Box", std::to_string(i)}, method, "[]"});
    });
  }
  void start_tasks(int count) {
    act("owner", [&](Outcome& outcome) {
      for (int i = 0; i < count; ++i)
        outcome.tasks.push_back({"work", "[]", entities::Continuation{"done", "[]"}});
    });
    until([&] { return std::ssize(tasks->running) == count; });
  }
  /// Returns the longest time in ms that a call or a query takes, through each box in turn.
  std::int64_t slowest_call() {
    base::Duration slowest{};
    for (const char box : {'a', 'b', 'c'})
      for (const char* method : {"/act", "/state"}) {
        const base::Time began = now();
        contains(call(box, std::string("Box/other-") + box + method), "ok ");
        slowest = std::max(slowest, now() - began);
      }
    return slowest / 1ms;
  }

  const std::shared_ptr<entities::ScriptedApplication> code =
      std::make_shared<entities::ScriptedApplication>();
  const std::shared_ptr<HeldTasks> tasks = std::make_shared<HeldTasks>();
  std::map<std::string, int> runs;  // by method
};

}  // namespace ovid::test::background
