#include "bench/listener_figures.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "bench/http_clients.hpp"
#include "bench/http_figures.hpp"
#include "bench/service_grid.hpp"
#include "platform/os/files.hpp"
#include "platform/os/resources.hpp"

namespace ovid::bench {
namespace {

/// Each run of the query adds a byte to the file `runs` beside the module's directory.
constexpr std::string_view kPythonWatchedCounter = R"py(import pathlib

import ovid

RUNS = open(pathlib.Path(__file__).resolve().parents[1] / "runs", "ab", buffering=0)


class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def increment(self) -> int:
        self.count += 1
        return self.count

    @ovid.query
    def watched(self) -> int:
        RUNS.write(b".")
        return self.count
)py";

ServiceGrid start_watched_grid(const Choice& choice, const Folder& code) {
  const std::string directory = code.make("counter");
  app::write_file(directory + "/counter.py", kPythonWatchedCounter);
  return ServiceGrid(choice, {.application = "python:counter", .code = directory});
}

/// Each box has one stream of each entity, and nothing changes.
void measure_idle_streams(const Choice& choice, int entities, Table& table) {
  const Folder code(choice.folder);
  const ServiceGrid grid = start_watched_grid(choice, code);
  const std::size_t boxes = grid.ports().size();
  const auto add_rows = [&](int streams) {
    const std::string of = fmt::format("ovid, {} streams", streams);
    std::this_thread::sleep_for(std::chrono::seconds(1));  // The boxes finish their reads.
    const auto runs = std::filesystem::file_size(code.path() + "/runs");
    const std::uint64_t bytes = grid.stored_bytes(0);
    const Seconds time = grid.usage().processor_time;
    std::this_thread::sleep_for(choice.seconds);
    const double share = (grid.usage().processor_time - time) / choice.seconds;
    const auto new_runs = std::filesystem::file_size(code.path() + "/runs") - runs;
    table.add({"idle, servers", of, 3, 0, "% of a core", {100 * share}});
    table.add({"idle, handler", of, 3, 0, "reruns", {static_cast<double>(new_runs)}});
    table.add(
        {"idle, log", of, 3, 0, "bytes", {static_cast<double>(grid.stored_bytes(0) - bytes)}});
  };
  add_rows(0);
  const int count = entities * static_cast<int>(boxes);
  const HttpStreams streams(
      grid.ports(), count,
      [boxes](std::size_t stream) { return fmt::format("/Counter/{}/watched", stream / boxes); },
      "0");
  add_rows(count);
}

/// The streams are at all boxes, or else at one follower. The leader gets the changes.
void measure_streams(const Choice& choice, int listeners, bool is_spread, Table& table) {
  // The figures of a change include what the boxes still do after its last event.
  constexpr std::chrono::milliseconds kAftermath{100};
  const Folder code(choice.folder);
  const auto count_runs = [&] { return std::filesystem::file_size(code.path() + "/runs"); };
  const ServiceGrid grid = start_watched_grid(choice, code);
  const int leader = grid.leader();
  const int follower = leader == 0 ? 1 : 0;
  HttpStreams streams(
      is_spread ? grid.ports() : std::vector<int>{grid.gateway_port(follower)}, listeners,
      [](std::size_t) { return "/Counter/0/watched"; }, "0");
  const auto change_to = [&](int count) {
    const Seconds time = streams.change(grid.gateway_port(leader),
                                        {"/Counter/0/increment", "{}", std::to_string(count)});
    std::this_thread::sleep_for(kAftermath);
    return time;
  };
  const std::string of = fmt::format("ovid, {} at {}", listeners, is_spread ? "3 boxes" : "1 box");
  Row latency{"change, last listener", of, 3, 0, "ms", {}};
  Row processor{"change, servers", of, 3, 0, "ms CPU", {}};
  Row runs{"change, handler", of, 3, 0, "runs", {}};
  change_to(1);
  for (int round = 0; round < choice.rounds; ++round) {
    const Seconds time_before = grid.usage().processor_time;
    const auto runs_before = count_runs();
    latency.samples.push_back(1e3 * change_to(round + 2).count());
    runs.samples.push_back(static_cast<double>(count_runs() - runs_before));
    processor.samples.push_back(1e3 * (grid.usage().processor_time - time_before).count());
  }
  for (const Row& row : {latency, processor, runs}) table.add(row);
}

}  // namespace

void measure_listeners(const Choice& choice, Table& table) {
  constexpr std::int64_t kKeysPerListener = 100;
  constexpr int kListenersPerIdleEntity = 10;
  // A box needs fewer than this many descriptors for itself.
  constexpr int kOtherDescriptors = 1000;
  if (!serves_python(choice, "listeners", table)) return;
  const auto listeners = static_cast<int>(choice.keys / kKeysPerListener);
  const int needed = listeners + kOtherDescriptors;
  if (const auto limit = app::raise_descriptor_limit(); std::cmp_less(limit, needed)) {
    table.skip("listeners", fmt::format("{} streams need {} file descriptors, but the hard limit "
                                        "is {}; raise `ulimit -Hn`, or decrease --keys",
                                        listeners, needed, limit));
    return;
  }
  for (const bool is_spread : {true, false}) measure_streams(choice, listeners, is_spread, table);
  measure_idle_streams(choice, listeners / kListenersPerIdleEntity, table);
}

}  // namespace ovid::bench
