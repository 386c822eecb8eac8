#include "bench/overload_figures.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "bench/http_clients.hpp"
#include "bench/http_figures.hpp"
#include "bench/service_grid.hpp"
#include "platform/os/files.hpp"
#include "platform/os/resources.hpp"

namespace ovid::bench {
namespace {

constexpr std::string_view kPythonWorker = R"py(import time

import ovid


class Worker(ovid.Entity):
    total: int = 0

    @ovid.public
    def work(self) -> None:
        self.total += sum(range(100_000))

    @ovid.public
    def stall(self, seconds: int) -> None:
        time.sleep(seconds)
)py";

constexpr std::chrono::seconds kStall{6};
/// Within this time, the boxes begin to reject calls, and work off their long queues.
constexpr std::chrono::seconds kOverloadOnset{20};

HttpCall work_call(std::int64_t number) {
  constexpr std::int64_t kWorkers = 1000;
  return {fmt::format("/Worker/{}/work", number % kWorkers), "{}"};
}

double best_rate(const ServiceGrid& grid, Clock::duration length) {
  constexpr int kClients = 64;
  CommitTimes times(Clock::now());
  const HttpJobs jobs = [number = std::int64_t{0}, end = Clock::now() + length]() mutable {
    return Clock::now() < end ? std::vector{work_call(number++)} : std::vector<HttpCall>();
  };
  run_http_jobs(grid.ports(), kClients, jobs, times);
  return times.summary().per_s;
}

/// Returns the milliseconds of the rejections, or of the other replies.
std::vector<double> latencies_of(const std::vector<OpenLoop::Reply>& replies, bool of_rejections) {
  std::vector<double> latencies;
  for (const OpenLoop::Reply& each : replies)
    if (each.is_rejection == of_rejections) latencies.push_back(1e3 * each.latency.count());
  if (latencies.empty())
    throw BenchError(of_rejections ? "no call was rejected" : "no call was completed");
  return latencies;
}

/// Returns the time from the end of a stall until the last call that is slow or rejected was sent.
Seconds recovery_time(const ServiceGrid& grid, double calls_per_s) {
  constexpr std::chrono::seconds kSlow{1};
  constexpr std::chrono::seconds kCalmTime{3};
  OpenLoop load(grid.ports(), work_call);
  load.run(calls_per_s, kSlow);
  load.send({"/Worker/stalled/stall", fmt::format(R"({{"seconds":{}}})", kStall.count())});
  const Clock::time_point stall_end = Clock::now() + kStall;
  Clock::time_point last_sent = stall_end;
  for (auto disturbed_at = stall_end; Clock::now() < disturbed_at + kCalmTime;) {
    if (Clock::now() > stall_end + 2 * kPatience) throw BenchError("the overload does not end");
    for (const OpenLoop::Reply& each : load.run(calls_per_s, kSlow))
      if (each.is_rejection || each.latency > kSlow) {
        last_sent = std::max(last_sent, each.sent);
        disturbed_at = std::max(disturbed_at, Clock::now());
      }
  }
  return last_sent - stall_end;
}

}  // namespace

void measure_overload(const Choice& choice, Table& table) {
  constexpr double kRecoveryLoad = 0.8;
  if (!serves_python(choice, "overload", table)) return;
  app::raise_descriptor_limit();
  const Folder code(choice.folder);
  app::write_file(code.path() + "/worker.py", kPythonWorker);
  Row best{"overload, rate", "64 conn.", 3, 0, "calls/s", {}};
  Row completed{"overload, rate", "twice that", 3, 0, "calls/s", {}};
  Row latency{"overload, completed, median", "ovid", 3, 0, "ms", {}};
  Row rejection{"overload, rejected, p99", "ovid", 3, 0, "ms", {}};
  Row recovery{"overload, recovery", "ovid", 3, 0, "s", {}};
  for (int round = 0; round < choice.rounds; ++round) {
    const ServiceGrid grid(choice, {.application = "python:worker", .code = code.path()});
    best_rate(grid, Clock::duration(choice.seconds) / 2);  // The warm-up.
    const double rate = best.samples.emplace_back(best_rate(grid, choice.seconds));
    recovery.samples.push_back(recovery_time(grid, kRecoveryLoad * rate).count());
    OpenLoop load(grid.ports(), work_call);
    load.run(2 * rate, kOverloadOnset);
    const std::vector<OpenLoop::Reply> replies = load.run(2 * rate, choice.seconds);
    const std::vector<double> successes = latencies_of(replies, false);
    completed.samples.push_back(static_cast<double>(successes.size()) /
                                Seconds(choice.seconds).count());
    latency.samples.push_back(median(successes));
    rejection.samples.push_back(quantile(latencies_of(replies, true), 0.99));
  }
  for (const Row& row : {best, completed}) table.add(row);
  table.add_ratio(completed, best);
  for (const Row& row : {latency, rejection, recovery}) table.add(row);
}

}  // namespace ovid::bench
