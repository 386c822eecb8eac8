#include "bench/distance_figures.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "bench/http_clients.hpp"
#include "bench/http_figures.hpp"
#include "bench/service_grid.hpp"
#include "platform/os/files.hpp"

namespace ovid::bench {
namespace {

/// A handler sleeps, so that its cost is the same on every machine.
constexpr std::string_view kPythonJobs = R"py(import time

import ovid


@ovid.task(timeout=10, uses=[])
async def echo(task: ovid.Task, number: int) -> int:
    return number


class Job(ovid.Entity):
    runs: int = 0

    @ovid.public
    def work(self, ms: int) -> None:
        if ms:
            time.sleep(ms / 1000)
        self.runs += 1

    @ovid.public
    def arm(self, at: float, ms: int) -> None:
        self.after(max(at - self.unix_time, 0), self.work, ms)

    @ovid.public
    def sends(self, count: int, entities: int, ms: int) -> None:
        for each in range(count):
            self.send(Job.work, self.key[:-1] + str(each % entities), ms)

    @ovid.public
    def results(self, count: int, entities: int, ms: int) -> None:
        for _ in range(count):
            self.run(echo, ms).then(self.work)

    @ovid.query
    def reached(self, runs: int) -> int:
        if self.runs < runs:
            raise ovid.NotYet()
        return self.runs


class Echoes(ovid.Workflow):
    @ovid.public
    async def start(self) -> int:
        return sum([await self.run(echo, 1) for _ in range(3)])
)py";

constexpr int kCostlyClients = 32;
constexpr int kTrivialClients = 128;
constexpr std::int64_t kTrivialTimersPerSecond = 1000;
constexpr int kTimedWorkflows = 5;

/// One round on a new grid. All clients call the leader's box.
class DistantRound {
 public:
  DistantRound(const Choice& choice, const std::string& code)
      : choice_(choice),
        round_trip_(choice.round_trip_ms),
        grid_(choice, {.application = "python:jobs", .code = code, .round_trip = round_trip_}),
        port_(grid_.gateway_port(grid_.leader())) {}

  /// The calls come first, because a use of the time can slow down the steps after it.
  std::vector<Row> measure() {
    const int ms = choice_.handler_ms;
    const std::int64_t events =
        std::max<std::int64_t>(choice_.seconds / std::chrono::milliseconds(ms), 1);
    repeat_until_success(port_, work(0, 0));
    add("trivial calls", "calls/s", call_rate(kTrivialClients, kTrivialClients, 0));
    add("costly calls", "calls/s", call_rate(kCostlyClients, kCostlyClients, ms));
    add("costly calls, 1 entity", "calls/s", call_rate(kCostlyClients, 1, ms));
    add("costly sends", "sends/s", fan_out_rate("sends", events, events));
    add("costly sends, 1 entity", "sends/s", fan_out_rate("sends", events, 1));
    add("costly results, 1 entity", "results/s", fan_out_rate("results", events, 1));
    add_workflow_latencies();
    add("trivial timers", "timers/s",
        timer_rate(kTrivialTimersPerSecond * choice_.seconds.count(), 0));
    add("costly timers", "timers/s", timer_rate(events, ms));
    return rows_;
  }

 private:
  using Calls = std::function<HttpCall(std::int64_t number)>;

  void add(const char* figure, const char* unit, double sample) {
    rows_.push_back({figure, "", 3, 0, unit, {sample}});
  }
  std::string job(std::int64_t entity, std::string_view method) const {
    return fmt::format("/Job/{}-{}/{}", series_, entity, method);
  }
  HttpCall work(std::int64_t entity, int ms) const {
    return {job(entity, "work"), fmt::format(R"({{"ms":{}}})", ms)};
  }
  /// Waits until the entity has had exactly so many runs.
  HttpCall reached(std::int64_t entity, std::int64_t runs) const {
    return {job(entity, fmt::format("reached?runs={}&wait=50", runs)), "", std::to_string(runs)};
  }

  /// Returns the time that all the calls have taken.
  Seconds run(std::int64_t count, const Calls& call) const {
    const auto began = Clock::now();
    std::int64_t next = 0;
    const HttpJobs jobs = [&] {
      return next < count ? std::vector{call(next++)} : std::vector<HttpCall>();
    };
    CommitTimes ignored(began);
    run_http_jobs({port_}, static_cast<int>(std::min<std::int64_t>(count, kTrivialClients)), jobs,
                  ignored);
    return Clock::now() - began;
  }
  Seconds run(const HttpCall& call) const {
    return run(1, [&](std::int64_t) { return call; });
  }

  double call_rate(int clients, int entities, int ms) const {
    const auto began = Clock::now();
    std::int64_t next = 0;
    const HttpJobs jobs = [&] {
      return next == 0 || Clock::now() < began + choice_.seconds
                 ? std::vector{work(next++ % entities, ms)}
                 : std::vector<HttpCall>();
    };
    CommitTimes times(began);
    run_http_jobs({port_}, clients, jobs, times);
    return times.summary().per_s;
  }

  /// One call of the method causes all events.
  double fan_out_rate(const char* method, std::int64_t events, std::int64_t entities) {
    ++series_;
    run({job(0, method), fmt::format(R"({{"count":{},"entities":{},"ms":{}}})", events, entities,
                                     choice_.handler_ms)});
    const Seconds took =
        run(entities, [&](std::int64_t entity) { return reached(entity, events / entities); });
    return static_cast<double>(events) / took.count();
  }

  /// Timers fire earliest first, so one more that is due a little later marks the end.
  double timer_rate(std::int64_t timers, int ms) {
    constexpr Seconds kLater{0.02};
    const auto unix_time = [] {
      return Seconds(std::chrono::system_clock::now().time_since_epoch());
    };
    Seconds due{};
    // If the timers have been due before all were set, it starts over with more time.
    for (Seconds lead = (2 * round_trip_ + kLater) * (timers / kTrivialClients + 5);; lead *= 2) {
      ++series_;
      due = unix_time() + lead;
      run(timers + 1, [&](std::int64_t entity) {
        const Seconds at = entity < timers ? due : due + kLater;
        return HttpCall{job(entity, "arm"), fmt::format(R"({{"at":{:.6f},"ms":{}}})", at.count(),
                                                        entity < timers ? ms : 0)};
      });
      const bool is_in_time = unix_time() < due;
      std::this_thread::sleep_for(due - unix_time());
      run(reached(timers, 1));
      if (is_in_time) break;
    }
    const Seconds took = unix_time() - due;
    run(timers, [&](std::int64_t entity) {
      return HttpCall{job(entity, "reached?runs=0"), "", "1"};
    });
    return static_cast<double>(timers) / took.count();
  }

  void add_workflow_latencies() {
    const bool is_distant = choice_.round_trip_ms > 0;
    const Seconds unit = is_distant ? round_trip_ : std::chrono::milliseconds(1);
    std::vector<double> workflows, calls;
    for (int each = 0; each < kTimedWorkflows; ++each) {
      workflows.push_back(run({fmt::format("/Echoes/{}/start?wait=50", each), "{}",
                               R"({"status":"completed","result":3})"}) /
                          unit);
      calls.push_back(run(work(0, 0)) / unit);
    }
    add("workflow of 3 tasks", is_distant ? "round trips" : "ms", median(workflows));
    add("call after a workflow", is_distant ? "round trips" : "ms", median(calls));
  }

  const Choice& choice_;
  const std::chrono::milliseconds round_trip_;
  const ServiceGrid grid_;
  const int port_;
  int series_ = 0;  // Each series has its own entities.
  std::vector<Row> rows_;
};

}  // namespace

void measure_distance(const Choice& choice, Table& table) {
  if (!serves_python(choice, "distance", table)) return;
  const Folder code(choice.folder);
  app::write_file(code.path() + "/jobs.py", kPythonJobs);
  const Choice other_build = other_build_of(choice);
  HttpContender own{"ovid", [&] { return DistantRound(choice, code.path()).measure(); }};
  HttpContender other{"the other",
                      [&] { return DistantRound(other_build, code.path()).measure(); }};
  for (int round = 0; round < choice.rounds; ++round) {
    own.run_round();
    if (!choice.against.empty()) other.run_round();
  }
  for (std::size_t i = 0; i < own.rows.size(); ++i) {
    table.add(own.rows[i]);
    if (choice.against.empty()) continue;
    table.add(other.rows[i]);
    table.add_ratio(own.rows[i], other.rows[i]);
  }
}

}  // namespace ovid::bench
