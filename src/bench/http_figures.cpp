#include "bench/http_figures.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "bench/http_clients.hpp"
#include "bench/restate_cluster.hpp"
#include "bench/service_grid.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/files.hpp"

namespace ovid::bench {
namespace {

constexpr int kHttpClients = 64;
constexpr std::int64_t kCounterKeys = 10'000;
/// Idempotency keys last so briefly that they expire as fast as a run adds them.
constexpr std::chrono::seconds kKeyLifetime{1};
/// Under this load a call to Restate may take over a second, and its key must outlast it.
constexpr std::chrono::seconds kRestateKeyLifetime{5};
constexpr const char* kAddOne = R"({"amount":1})";

constexpr std::string_view kPythonCounter = R"py(import ovid


class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self, amount: int) -> int:
        self.count += amount
        return self.count

    @ovid.query
    def value(self) -> int:
        return self.count
)py";

/// This follows kPythonCounter only in `tables`, because `http` may run a build without tables.
constexpr std::string_view kPythonBoard = R"py(

class Board(ovid.Entity):
    scores: ovid.Table[int, int]

    @ovid.public
    def fill(self, start: int, count: int) -> int:
        for player in range(start, start + count):
            self.scores[player] = 0
        return len(self.scores)

    @ovid.public
    def put(self, player: int, score: int) -> int:
        self.scores[player] = score
        return score

    @ovid.public
    def add(self, player: int, score: int) -> int:
        self.scores[player] += score
        return self.scores[player]
)py";

constexpr std::string_view kPythonWorkflows = R"py(import ovid


@ovid.task(timeout=10, uses=[])
async def increment(task: ovid.Task, number: int) -> int:
    return number + 1


class Steps(ovid.Workflow):
    @ovid.public
    async def start(self, number: int, steps: int = 3) -> int:
        for _ in range(steps):
            number = await self.run(increment, number)
        return number


class Waiter(ovid.Workflow):
    @ovid.public
    async def start(self, number: int) -> int:
        return number + await self.receive(self.wake, timeout=86400)

    @ovid.signal
    def wake(self, number: int) -> int:
        return number
)py";

/// Numbers the jobs of several runs consecutively, from 0.
class HttpLoad {
 public:
  using Job = std::function<std::vector<HttpCall>(std::int64_t number)>;
  HttpLoad(std::vector<int> ports, Job job) : ports_(std::move(ports)), job_(std::move(job)) {}

  /// Between runs, every one of these jobs has been acknowledged.
  std::int64_t jobs() const { return jobs_; }

  Commits run_many_clients(Clock::duration length) {
    CommitTimes times(Clock::now());
    run_http_jobs(ports_, kHttpClients, jobs_for(length), times);
    return times.summary();
  }

  /// The client spends the same time at each node, since a call costs less at its leader.
  Commits run_one_client(Clock::duration length) {
    CommitTimes times(Clock::now());
    for (const int port : ports_)
      run_http_jobs({port}, 1, jobs_for(length / std::ssize(ports_)), times);
    return times.summary();
  }

  void run_until_job(std::int64_t end, int clients = kHttpClients) {
    const HttpJobs next = [&] { return jobs_ < end ? job_(jobs_++) : std::vector<HttpCall>(); };
    CommitTimes ignored(Clock::now());
    run_http_jobs(ports_, clients, next, ignored);
  }

 private:
  HttpJobs jobs_for(Clock::duration length) {
    return [this, first = jobs_, end = Clock::now() + length] {
      return jobs_ == first || Clock::now() < end ? job_(jobs_++) : std::vector<HttpCall>();
    };
  }

  const std::vector<int> ports_;
  const Job job_;
  std::int64_t jobs_ = 0;
};

/// The samples of one round, or the rows of all rounds.
using HttpSamples = std::vector<Row>;

Row http_row(std::string figure, std::string unit, double sample) {
  return {std::move(figure), "", 3, 0, std::move(unit), {sample}};
}

/// Begins with a warm-up of half the measured time.
template <class Servers>
HttpSamples measure_many_clients(const Choice& choice, const Servers& servers, HttpLoad& load,
                                 const std::string& name, const std::string& counted) {
  load.run_many_clients(Clock::duration(choice.seconds) / 2);
  const std::int64_t jobs_before = load.jobs();
  const Seconds time_before = servers.usage().processor_time;
  const Commits commits = load.run_many_clients(choice.seconds);
  const Seconds time = servers.usage().processor_time - time_before;
  const std::string figure = fmt::format("{}, {} conn.", name, kHttpClients);
  return {http_row(figure, counted + "s/s", commits.per_s),
          http_row(figure + ", p99", "ms", commits.p99_us / 1e3),
          http_row(figure + ", servers", "us CPU/" + counted,
                   1e6 * time.count() / static_cast<double>(load.jobs() - jobs_before)),
          http_row(figure + ", client", "us CPU/" + counted, commits.client_us)};
}

HttpSamples measure_one_client(const Choice& choice, HttpLoad& load, const std::string& name) {
  const Commits alone = load.run_one_client(choice.seconds);
  return {http_row(name + ", 1 conn., median", "ms", alone.median_us / 1e3),
          http_row(name + ", 1 conn., p99", "ms", alone.p99_us / 1e3)};
}

std::string counter_target(std::int64_t call, const char* method) {
  return fmt::format("/Counter/{}/{}", CommitPlan{.keys = kCounterKeys}.key(call), method);
}

/// Throws BenchError unless each counter that was called equals its acknowledged calls.
void check_counters(const std::vector<int>& ports, std::int64_t calls) {
  HttpLoad reads(ports, [calls](std::int64_t key) {
    const std::int64_t count = calls / kCounterKeys + (key < calls % kCounterKeys ? 1 : 0);
    return std::vector<HttpCall>{{counter_target(key, "value"), "", std::to_string(count)}};
  });
  reads.run_until_job(std::min(calls, kCounterKeys));
}

/// Returns a key in the form of a UUID. Consecutive ones are not adjacent in any order.
std::string idempotency_key_of(std::int64_t call) {
  const std::uint64_t hash = base::text_hash(std::to_string(call));
  return fmt::format("{:08x}-{:04x}-4000-8000-{:012x}", hash >> 32, hash & 0xffff, call);
}

HttpLoad start_additions(const std::vector<int>& ports, bool has_keys) {
  HttpLoad load(ports, [has_keys](std::int64_t call) {
    return std::vector<HttpCall>{
        {counter_target(call, "add"), kAddOne, "", has_keys ? idempotency_key_of(call) : ""}};
  });
  // These calls wait for every partition to start, which must not shorten the warm-up.
  load.run_until_job(std::int64_t{4} * kHttpClients);
  return load;
}

/// Throws BenchError unless a call that is repeated with its key counts once. Returns that call.
HttpCall check_repetition(const std::vector<int>& ports) {
  for (int attempt = 0;; ++attempt) {
    HttpCall call{fmt::format("/Counter/repeated{}/add", attempt), kAddOne, "1", "repeated"};
    const auto expiry = Clock::now() + kKeyLifetime;
    try {
      HttpLoad(ports, [&](std::int64_t) { return std::vector{call, call}; }).run_until_job(1);
      return call;
    } catch (const BenchError&) {
      if (Clock::now() < expiry || attempt == 10) throw;
    }
  }
}

template <class Servers>
HttpSamples measure_without_keys(const Choice& choice, const Servers& servers) {
  HttpLoad load = start_additions(servers.ports(), false);
  HttpSamples samples = measure_many_clients(choice, servers, load, "add", "call");
  if (!choice.rates_only) {
    for (Row& row : measure_one_client(choice, load, "add")) samples.push_back(std::move(row));
    samples.push_back(http_row("add, memory", "MiB", mebibytes(servers.usage().resident_bytes)));
  }
  check_counters(servers.ports(), load.jobs());
  return samples;
}

/// The warm-up begins only after the servers have forgotten a key.
template <class Servers>
HttpSamples measure_with_keys(const Choice& choice, const Servers& servers,
                              std::chrono::seconds lifetime) {
  HttpLoad load = start_additions(servers.ports(), true);
  HttpCall repeated = check_repetition(servers.ports());
  load.run_many_clients(lifetime + std::chrono::seconds(1));
  repeated.expected = "2";
  repeat_until_success(servers.ports().front(), repeated);
  HttpSamples samples = measure_many_clients(choice, servers, load, "keyed", "call");
  check_counters(servers.ports(), load.jobs());
  return samples;
}

/// `start` returns new servers, whose keys have the given lifetime, or for 0 their default.
template <class Start>
HttpSamples measure_counters(const Choice& choice, std::chrono::seconds lifetime,
                             const Start& start) {
  HttpSamples samples = measure_without_keys(choice, start(std::chrono::seconds(0)));
  for (Row& row : measure_with_keys(choice, start(lifetime), lifetime))
    samples.push_back(std::move(row));
  return samples;
}

HttpSamples measure_orders(const Choice& choice, const std::string& shop) {
  const ServiceGrid grid(choice, {.shards = 2, .application = "python:shop", .code = shop});
  HttpLoad stock(grid.ports(), [](std::int64_t) {
    return std::vector<HttpCall>{{"/Stock/tea/add", R"({"count":1000000000})"}};
  });
  stock.run_until_job(1);
  HttpLoad orders(grid.ports(), [](std::int64_t order) {
    return std::vector<HttpCall>{
        {fmt::format("/Order/{}/place", order), R"({"item":"tea","cents":450})"},
        {fmt::format("/Order/{}/result?wait=30", order), "", R"("paid")"}};
  });
  return measure_many_clients(choice, grid, orders, "shop", "order");
}

/// Returns the shape of a grid with kPythonWorkflows, which it writes to `code`.
StoreShape python_workflows(const Folder& code) {
  app::write_file(code.path() + "/workflows.py", kPythonWorkflows);
  return {.application = "python:workflows", .code = code.path()};
}

std::string number_argument(std::int64_t number) {
  return fmt::format(R"({{"number":{}}})", number);
}

std::vector<HttpCall> ovid_steps(int steps, std::int64_t number) {
  return {{fmt::format("/Steps/{}/start?wait=50", number),
           fmt::format(R"({{"number":{},"steps":{}}})", number, steps),
           fmt::format(R"({{"status":"completed","result":{}}})", number + steps)}};
}

/// Restate's ingress may repeat the request while a partition gets a leader, and then rejects it as
/// a second start. The workflow runs all the same, so the client attaches to it.
std::vector<HttpCall> restate_steps(std::int64_t number) {
  return {{.target = fmt::format("/Steps/{}/run", number),
           .body = number_argument(number),
           .expected = std::to_string(number + 3),
           .after_conflict = fmt::format("/restate/workflow/Steps/{}/attach", number)}};
}

template <class Servers>
HttpSamples measure_steps(const Choice& choice, const Servers& servers, const HttpLoad::Job& job) {
  HttpLoad load(servers.ports(), job);
  // These workflows wait for every partition and worker to start.
  load.run_until_job(std::int64_t{4} * kHttpClients);
  HttpSamples samples = measure_many_clients(choice, servers, load, "workflow", "run");
  for (Row& row : measure_one_client(choice, load, "workflow")) samples.push_back(std::move(row));
  return samples;
}

HttpSamples measure_long_workflows(const Choice& choice, const StoreShape& shape) {
  const ServiceGrid grid(choice, shape);
  int steps = 3;
  HttpLoad load(grid.ports(), [&](std::int64_t number) { return ovid_steps(steps, number); });
  load.run_until_job(std::int64_t{4} * kHttpClients);
  HttpSamples samples;
  for (const auto& [length, clients, runs] : {std::tuple{100, 16, 16}, {100, 1, 4}, {1000, 1, 1}}) {
    steps = length;
    const Seconds before = grid.usage().processor_time;
    load.run_until_job(load.jobs() + runs, clients);
    const Seconds time = (grid.usage().processor_time - before) / runs;
    samples.push_back(http_row(fmt::format("{} steps, {} conn.", steps, clients), "ms CPU/run",
                               1e3 * time.count()));
  }
  return samples;
}

/// Adds what the grid consumes while nobody calls it. The first period lets it finish its writes.
void add_idle_usage(const Choice& choice, const ServiceGrid& grid, std::int64_t workflows,
                    Table& table) {
  const std::string of = fmt::format("ovid, {} waiting", workflows);
  Row processor{"waiting, CPU", of, 3, 0, "ms/s", {}};
  std::this_thread::sleep_for(choice.seconds);
  Usage usage = grid.usage();
  for (int round = 0; round < choice.rounds; ++round) {
    std::this_thread::sleep_for(choice.seconds);
    const Seconds before = std::exchange(usage, grid.usage()).processor_time;
    processor.samples.push_back(1e3 * ((usage.processor_time - before) / choice.seconds));
  }
  table.add(processor);
  table.add({"waiting, threads", of, 3, 0, "threads", {static_cast<double>(usage.threads)}});
  table.add({"waiting, memory", of, 3, 0, "MiB", {mebibytes(usage.resident_bytes)}});
}

HttpContender ovid_counters(const Choice& choice, const std::string& name, const std::string& type,
                            const std::string& code) {
  return {name, [choice, type, code] {
            return measure_counters(choice, kKeyLifetime, [&](std::chrono::seconds key_lifetime) {
              return ServiceGrid(choice,
                                 {.application = type, .code = code, .key_lifetime = key_lifetime});
            });
          }};
}

/// Returns one contender for each number of partitions, or none if Restate is not installed.
std::vector<HttpContender> restate_contenders(
    const Choice& choice, const std::function<HttpSamples(int partitions)>& measure_with) {
  std::vector<HttpContender> all;
  if (choice.restate.empty()) return all;
  for (const int partitions : {24, 3})
    all.push_back({fmt::format("Restate, {} partitions", partitions),
                   [measure_with, partitions] { return measure_with(partitions); }});
  return all;
}

bool has_feature(const Choice& choice, std::string_view feature) {
  std::istringstream features(output_of({choice.program, "features"}));
  for (std::string name, available, rest; std::getline(features >> name >> available, rest);)
    if (name == feature) return available == "yes";
  return false;
}

/// A higher rate is better, and a lower value of any other figure.
Row better_restate_row(const Row& one, const Row& other) {
  const bool one_is_higher = median(one.samples) > median(other.samples);
  Row better = one_is_higher == one.unit.ends_with("/s") ? one : other;
  better.of = "Restate, best";
  return better;
}

/// Adds the row with that index of each configuration of Restate, and Ovid's ratio to the better.
void add_restate_rows(const std::vector<HttpContender>& restate, const HttpContender& python,
                      std::size_t index, Table& table) {
  if (restate.empty()) return;
  for (const HttpContender& each : restate) table.add(each.rows[index]);
  table.add_ratio(python.rows[index],
                  better_restate_row(restate[0].rows[index], restate[1].rows[index]));
}

/// Adds the row with that index, and its ratio to the baseline's if that has been measured.
void add_compared_rows(const HttpContender& own, const HttpContender& baseline, std::size_t index,
                       Table& table) {
  table.add(own.rows[index]);
  if (baseline.rows.empty()) return;
  table.add(baseline.rows[index]);
  table.add_ratio(own.rows[index], baseline.rows[index]);
}

/// One kind of write, which a single client repeats.
struct RepeatedWrite {
  RepeatedWrite(const ServiceGrid& grid, const std::string& of, HttpLoad::Job job)
      : load(grid.ports(), std::move(job)),
        latency{"write, 1 conn., median", of, 3, 0, "ms", {}},
        bytes{"write, log", of, 3, 0, "bytes/call", {}} {}

  void run_round(const Choice& choice, const ServiceGrid& grid) {
    constexpr int kBatches = 9;
    constexpr int kCallsPerBatch = 20;
    // The median leaves out a batch during which the box has replaced its log with a snapshot.
    std::vector<double> growth;
    for (int batch = 0; batch < kBatches; ++batch) {
      const auto before = static_cast<double>(grid.stored_bytes(0));
      load.run_until_job(load.jobs() + kCallsPerBatch, 1);
      growth.push_back((static_cast<double>(grid.stored_bytes(0)) - before) / kCallsPerBatch);
    }
    bytes.samples.push_back(median(growth));
    latency.samples.push_back(load.run_one_client(choice.seconds).median_us / 1e3);
  }

  HttpLoad load;
  Row latency;
  Row bytes;
};

/// Fills a new board, and adds the two kinds of write to it. Each reply must have the right score.
void add_board(const ServiceGrid& grid, const std::string& name, std::int64_t entries,
               std::vector<RepeatedWrite>& writes) {
  constexpr std::int64_t kEntriesPerFill = 5000;
  const std::string board = fmt::format("/Board/{}/", writes.size());
  HttpLoad(grid.ports(), [&](std::int64_t call) {
    const std::int64_t start = call * kEntriesPerFill;
    const std::int64_t count = std::min(kEntriesPerFill, entries - start);
    return std::vector<HttpCall>{{board + "fill",
                                  fmt::format(R"({{"start":{},"count":{}}})", start, count),
                                  std::to_string(start + count)}};
  }).run_until_job((entries - 1) / kEntriesPerFill + 1, 1);
  for (const bool adds : {false, true}) {
    const std::string method = adds ? "add" : "put";
    const auto job = [=](std::int64_t call) {
      // `put` has the even players, and `add` the odd ones. A prime stride visits each in turn.
      constexpr std::int64_t kStride = 1'000'003;
      const std::int64_t players = entries / 2;
      const std::int64_t score = call / players + 1;
      return std::vector<HttpCall>{
          {board + method,
           fmt::format(R"({{"player":{},"score":{}}})",
                       call * kStride % players * 2 + (adds ? 1 : 0), adds ? 1 : score),
           std::to_string(score)}};
    };
    writes.emplace_back(grid, fmt::format("{}, {} of {}", name, method, entries), job);
  }
}

void measure_writes(const Choice& choice, const std::string& name, const StoreShape& shape,
                    Table& table) {
  constexpr std::int64_t kSmallTable = 1000;
  const ServiceGrid grid(choice, shape);
  std::vector<RepeatedWrite> writes;
  writes.emplace_back(grid, name + ", counter", [](std::int64_t call) {
    return std::vector<HttpCall>{{"/Counter/0/add", kAddOne, std::to_string(call + 1)}};
  });
  add_board(grid, name, kSmallTable, writes);
  if (choice.keys != kSmallTable) add_board(grid, name, choice.keys, writes);
  for (int round = 0; round < choice.rounds; ++round)
    for (RepeatedWrite& each : writes) each.run_round(choice, grid);
  for (const auto row : {&RepeatedWrite::latency, &RepeatedWrite::bytes})
    for (const RepeatedWrite& each : writes) {
      table.add(each.*row);
      if (&each != writes.data()) table.add_ratio(each.*row, writes.front().*row);
    }
}

}  // namespace

void HttpContender::run_round() {
  try {
    const HttpSamples round = measure();
    if (rows.empty())
      for (const Row& row : round) rows.push_back({row.figure, name, row.nodes, 0, row.unit, {}});
    for (std::size_t i = 0; i < rows.size(); ++i) rows[i].samples.push_back(round[i].samples[0]);
  } catch (const BenchError& error) {
    throw BenchError(fmt::format("{}: {}", name, error.what()));
  }
}

bool serves_python(const Choice& choice, const char* figure, Table& table) {
  if (has_feature(choice, "http") && has_feature(choice, "python")) return true;
  table.skip(figure, "it needs the features http and python; see `ovid features`");
  return false;
}

void measure_tables(const Choice& choice, Table& table) {
  if (!serves_python(choice, "tables", table)) return;
  const Folder code(choice.folder);
  const std::string directory = code.make("counter");
  app::write_file(directory + "/counter.py", fmt::format("{}{}", kPythonCounter, kPythonBoard));
  measure_writes(choice, "ovid", {.application = "python:counter", .code = directory}, table);
  for (const std::string& type : choice.counters)
    measure_writes(choice, type, {.application = type, .code = choice.counter_directory}, table);
}

void measure_workflows(const Choice& choice, Table& table) {
  if (!serves_python(choice, "workflows", table)) return;
  const Folder code(choice.folder);
  std::vector<HttpContender> restate = restate_contenders(choice, [&](int partitions) {
    return measure_steps(choice, RestateCluster(choice, partitions, std::chrono::seconds(0)),
                         restate_steps);
  });
  const auto measure = [shape = python_workflows(code)](const Choice& build) {
    return measure_steps(build, ServiceGrid(build, shape), std::bind_front(ovid_steps, 3));
  };
  HttpContender python{"ovid", std::bind_front(measure, choice)};
  HttpContender baseline{"the other", std::bind_front(measure, other_build_of(choice))};
  for (int round = 0; round < choice.rounds; ++round) {
    for (HttpContender& each : restate) each.run_round();
    python.run_round();
    if (!choice.against.empty()) baseline.run_round();
  }
  for (std::size_t i = 0; i < python.rows.size(); ++i) {
    add_compared_rows(python, baseline, i, table);
    add_restate_rows(restate, python, i, table);
  }
  if (restate.empty()) table.skip("Restate's workflows", std::string(kHowToInstallRestate));
}

void measure_journals(const Choice& choice, Table& table) {
  if (!serves_python(choice, "journals", table)) return;
  const Folder code(choice.folder);
  std::vector<std::pair<std::string, StoreShape>> applications{{"ovid", python_workflows(code)}};
  for (const std::string& type : choice.counters)
    applications.push_back({type, {.application = type, .code = choice.counter_directory}});
  for (const auto& [name, shape] : applications) {
    HttpContender own{name, std::bind_front(measure_long_workflows, choice, shape)};
    HttpContender baseline{"the other",
                           std::bind_front(measure_long_workflows, other_build_of(choice), shape)};
    for (int round = 0; round < choice.rounds; ++round) {
      own.run_round();
      if (!choice.against.empty()) baseline.run_round();
    }
    for (std::size_t i = 0; i < own.rows.size(); ++i) add_compared_rows(own, baseline, i, table);
  }
}

void measure_waiting(const Choice& choice, Table& table) {
  constexpr std::int64_t kKeysPerWorkflow = 10;
  constexpr std::int64_t kWoken = 100;
  if (!serves_python(choice, "waiting", table)) return;
  const Folder code(choice.folder);
  const ServiceGrid grid(choice, python_workflows(code));
  HttpLoad starts(grid.ports(), [](std::int64_t number) {
    return std::vector<HttpCall>{
        {fmt::format("/Waiter/{}/start", number), number_argument(number)}};
  });
  for (const std::int64_t workflows : {std::int64_t{1}, choice.keys / kKeysPerWorkflow}) {
    starts.run_until_job(workflows);
    add_idle_usage(choice, grid, workflows, table);
  }
  // An evenly spread sample proves that the workflows were still waiting.
  HttpLoad(grid.ports(), [&](std::int64_t sample) {
    const std::int64_t number = sample * starts.jobs() / kWoken;
    return std::vector<HttpCall>{
        {fmt::format("/Waiter/{}/wake", number), number_argument(1), "true"},
        {fmt::format("/Waiter/{}/result?wait=30", number), "", std::to_string(number + 1)}};
  }).run_until_job(kWoken);
}

void measure_http(const Choice& choice, Table& table) {
  if (!serves_python(choice, "http", table)) return;
  const Folder code(choice.folder);
  app::write_file(code.make("counter") + "/counter.py", kPythonCounter);
  output_of({choice.program, "examples", code.path() + "/examples"});
  std::vector<HttpContender> restate = restate_contenders(choice, [&](int partitions) {
    return measure_counters(choice, kRestateKeyLifetime, [&](std::chrono::seconds key_lifetime) {
      return RestateCluster(choice, partitions, key_lifetime);
    });
  });
  std::vector<HttpContender> others;
  for (const std::string& type : choice.counters)
    others.push_back(ovid_counters(choice, type, type, choice.counter_directory));
  HttpContender python = ovid_counters(choice, "ovid", "python:counter", code.path() + "/counter");
  HttpContender baseline = ovid_counters(other_build_of(choice), "the other", "python:counter",
                                         code.path() + "/counter");
  HttpContender shop{"ovid",
                     [&] { return measure_orders(choice, code.path() + "/examples/shop"); }};
  for (int round = 0; round < choice.rounds; ++round) {
    for (HttpContender& each : restate) each.run_round();
    for (HttpContender& each : others) each.run_round();
    python.run_round();
    if (!choice.against.empty()) baseline.run_round();
    if (!choice.rates_only) shop.run_round();
  }
  for (std::size_t i = 0; i < python.rows.size(); ++i) {
    table.add(python.rows[i]);
    for (const HttpContender& each : others) {
      table.add(each.rows[i]);
      table.add_ratio(each.rows[i], python.rows[i]);
    }
    if (!choice.against.empty()) {
      table.add(baseline.rows[i]);
      table.add_ratio(python.rows[i], baseline.rows[i]);
      for (const HttpContender& each : others) table.add_ratio(each.rows[i], baseline.rows[i]);
    }
    add_restate_rows(restate, python, i, table);
  }
  for (const Row& row : shop.rows) table.add(row);
  if (restate.empty()) table.skip("Restate", std::string(kHowToInstallRestate));
}

}  // namespace ovid::bench
