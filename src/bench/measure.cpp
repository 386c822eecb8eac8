#include "bench/measure.hpp"

#include <algorithm>
#include <numeric>
#include <random>

#include <fmt/format.h>

#include "bench/bare_latency.hpp"
#include "bench/change_figures.hpp"
#include "bench/commit_figures.hpp"
#include "bench/contenders.hpp"
#include "bench/distance_figures.hpp"
#include "bench/gateway_figures.hpp"
#include "bench/grid_figures.hpp"
#include "bench/http_figures.hpp"
#include "bench/listener_figures.hpp"
#include "bench/mesh_library.hpp"
#include "bench/nng_baseline.hpp"
#include "bench/node_latency.hpp"
#include "bench/overload_figures.hpp"
#include "bench/recovery_figures.hpp"
#include "bench/redis_figures.hpp"
#include "bench/service_figures.hpp"
#include "bench/store_figures.hpp"
#include "bench/tcp_mesh.hpp"
#include "bench/watched.hpp"

namespace ovid::bench {
namespace {

/// Maximum size of one node's log in a round, so that the allocation of memory is not measured.
constexpr std::int64_t kLogBytesMax = 128 << 20;
constexpr int kLatencyBytes = 32;
/// A new grid is started for each of these samples.
constexpr int kStarts = 5;
constexpr unsigned kOrderSeed = 1;

/// Nodes and plain TCP take turns after so many crashes.
constexpr int kCrashesInTurn = 5;

struct Measured {
  Contender contender;
  Row rate;
  Row cpu;
};

Load load_of(const Choice& choice, int nodes, int bytes, bool all_send) {
  Load load{nodes, bytes, std::min(choice.deliveries / (nodes - 1), kLogBytesMax / bytes),
            all_send};
  load.records -= load.records % nodes;
  if (load.records == 0)
    throw BenchError(fmt::format(
        "{} nodes, {} bytes: a round has less than one record of each node; increase --deliveries, "
        "or decrease --nodes or --bytes",
        nodes, bytes));
  return load;
}

/// All contenders in turn, as often as there are rounds. Adds their rows.
std::vector<Measured> measure_in_turn(const char* figure, std::vector<Contender> contenders,
                                      const Load& load, int rounds, Table& table) {
  std::vector<Measured> all;
  for (Contender& each : contenders) {
    const Row rate{figure, each.name, load.nodes, load.bytes, "deliveries/s", {}};
    const Row cpu{figure, each.name, load.nodes, load.bytes, "us CPU/delivery", {}};
    all.push_back({std::move(each), rate, cpu});
  }
  std::vector<std::size_t> turns(all.size());
  std::iota(turns.begin(), turns.end(), std::size_t{0});
  std::mt19937 order(kOrderSeed);
  for (int round = 0; round < rounds; ++round) {
    // The run before affects caches, page tables and the scheduler's accounts.
    std::shuffle(turns.begin(), turns.end(), order);
    for (const std::size_t turn : turns) {
      const Rate rate = all[turn].contender.rate(load);
      all[turn].rate.samples.push_back(rate.deliveries_per_s);
      all[turn].cpu.samples.push_back(rate.cpu_us);
    }
  }
  for (const Measured& each : all) {
    table.add(each.rate);
    table.add(each.cpu);
  }
  return all;
}

void measure_broadcast(const char* figure, std::vector<Contender> contenders, const Load& load,
                       int rounds, Table& table) {
  const std::vector<Measured> all =
      measure_in_turn(figure, std::move(contenders), load, rounds, table);
  const auto ovid = std::find_if(all.begin(), all.end(),
                                 [](const Measured& each) { return each.rate.of == kOvid; });
  for (const Measured& each : all)
    if (each.rate.of != kOvid) table.add_ratio(ovid->rate, each.rate);
}

void measure_watched(const Choice& choice, int nodes, int bytes, Table& table) {
  const std::vector<Measured> all =
      measure_in_turn("watched, one sends", watched(choice), load_of(choice, nodes, bytes, false),
                      choice.rounds, table);
  for (const Measured& each : all) {
    if (each.rate.of == kOvid) continue;
    table.add_ratio(each.rate, all.front().rate);
    // Says more on a machine that has other work too.
    Row cpu = each.cpu;
    cpu.figure = "watched, CPU time";
    table.add_ratio(cpu, all.front().cpu);
  }
}

struct LatencyContender {
  const char* name;
  Latency (*measure)(int bytes, Sessions sessions);
};

/// Compares the last contender with the others. The order rotates in each round.
void measure_latency(const std::string& figure, const std::vector<LatencyContender>& contenders,
                     const Choice& choice, Table& table) {
  const std::size_t count = contenders.size();
  std::vector<Row> rows;
  for (const char* quantile : {"", ", p99", ", p99.9"})
    for (const LatencyContender& each : contenders)
      rows.push_back({figure + quantile, each.name, 2, kLatencyBytes, "us", {}});
  for (std::size_t pair = 0; pair < static_cast<std::size_t>(choice.pairs); ++pair)
    for (std::size_t place = 0; place < count; ++place) {
      const std::size_t turn = (pair + place) % count;
      const Latency latency = contenders[turn].measure(kLatencyBytes, choice.sessions);
      rows[turn].samples.push_back(latency.median_us);
      rows[count + turn].samples.push_back(latency.p99_us);
      rows[2 * count + turn].samples.push_back(latency.p999_us);
    }
  for (std::size_t i = 0; i < count; ++i) table.add(rows[i]);
  for (std::size_t i = 0; i + 1 < count; ++i) table.add_ratio(rows[count - 1], rows[i]);
  for (std::size_t i = count; i < rows.size(); ++i) table.add(rows[i]);
}

void measure_mesh(const Choice& choice, Table& table) {
  std::vector<LatencyContender> all{{"bare", bare_latency}};
  if (has_nng()) all.push_back({kNng, nng_latency});
  all.push_back({kOvid, library_latency});
  measure_latency("mesh latency", all, choice, table);
  for (const int nodes : choice.nodes)
    for (const int bytes : nodes > 1 ? choice.mesh_bytes : std::vector<int>()) {
      const Load load{nodes, bytes,
                      std::min(choice.deliveries / (nodes - 1), kLogBytesMax / bytes)};
      measure_broadcast("mesh broadcast", library_contenders(choice.sessions), load, choice.rounds,
                        table);
    }
  if (!has_nng()) table.skip(kNng, "built without it (Debian package libnng-dev)");
}

Row recovery_row(const char* figure, const char* of, int nodes,
                 const std::vector<Recovery>& recoveries, double Recovery::*time_ms) {
  Row row{figure, of, nodes, 0, "ms", {}};
  for (const Recovery& each : recoveries) row.samples.push_back(each.*time_ms);
  return row;
}

void measure_crashes(const Choice& choice, int nodes, Table& table) {
  const Starter starters[] = {nodes_of(choice.program, choice.sessions), tcp_mesh(choice.sessions)};
  std::vector<Recovery> recoveries[2];
  for (int first = 0; first < choice.trials; first += kCrashesInTurn)
    for (std::size_t i = 0; i < 2; ++i) {
      const Trials trials{first, std::min(first + kCrashesInTurn, choice.trials)};
      const std::vector<Recovery> some = crashes(starters[i], nodes, trials);
      recoveries[i].insert(recoveries[i].end(), some.begin(), some.end());
    }
  const Row ovid =
      recovery_row("crash", "seen by the last", nodes, recoveries[0], &Recovery::seen_ms);
  const Row floor =
      recovery_row("crash", "seen, TCP mesh", nodes, recoveries[1], &Recovery::seen_ms);
  table.add(ovid);
  table.add(floor);
  table.add_ratio(ovid, floor);
  table.add(recovery_row("crash", "back at all", nodes, recoveries[0], &Recovery::back_ms));
}

void measure_stops(const Starter& starter, int nodes, int trials, Table& table) {
  const std::vector<Recovery> recoveries = stops(starter, nodes, {0, trials});
  table.add(recovery_row("stop", "seen by the last", nodes, recoveries, &Recovery::seen_ms));
  table.add(recovery_row("stop", "back at all", nodes, recoveries, &Recovery::back_ms));
}

void measure_idle(const Starter& starter, int nodes, Table& table) {
  const Idle figures = idle(starter, nodes);
  table.add({"idle", "processor per node", nodes, 0, "%", {figures.processor_percent}});
  table.add({"idle", "memory per node", nodes, 0, "MiB", {figures.memory_mib}});
}

void measure_log(const Choice& choice, Table& table) {
  const Starter starter = nodes_of(choice.program, choice.sessions);
  Row get{"get of 1,000,000", "whole answer", 3, 32, "ms", {}};
  Row other{"get of 1,000,000", "another's wait", 3, 32, "ms", {}};
  Row bytes{"logged message", "besides its text", 3, 32, "bytes", {}};
  for (int i = 0; i < choice.rounds; ++i) {
    const BigLog figures = big_log(starter);
    get.samples.push_back(figures.get_ms);
    other.samples.push_back(figures.other_ms);
    bytes.samples.push_back(figures.bytes_over_payload);
  }
  for (const Row& row : {get, other, bytes}) table.add(row);
}

void measure_grids(const Choice& choice, int nodes, Table& table) {
  const auto wants = [&](Figure figure) { return choice.figures.contains(figure); };
  const Starter starter = nodes_of(choice.program, choice.sessions);
  if (wants(Figure::Startup)) {
    Row row{"start", "all see all", nodes, 0, "ms", {}};
    for (int i = 0; i < kStarts; ++i) row.samples.push_back(startup_ms(starter, nodes));
    table.add(row);
  }
  if (wants(Figure::Idle)) measure_idle(starter, nodes, table);
  if (nodes < 2) return;
  if (wants(Figure::Crash)) measure_crashes(choice, nodes, table);
  if (wants(Figure::Stop)) measure_stops(starter, nodes, choice.trials, table);
  for (const int bytes : choice.bytes) {
    const auto broadcast = [&](const char* figure, std::vector<Contender> all, bool all_send) {
      measure_broadcast(figure, std::move(all), load_of(choice, nodes, bytes, all_send),
                        choice.rounds, table);
    };
    if (wants(Figure::One)) broadcast("broadcast, one sends", contenders(choice), false);
    if (wants(Figure::All)) broadcast("broadcast, all send", contenders(choice), true);
    if (wants(Figure::Watch)) measure_watched(choice, nodes, bytes, table);
  }
}

}  // namespace

void measure(const Choice& choice, Table& table) {
  if (choice.figures.contains(Figure::Store))
    measure_store(choice.folder, choice.pairs, choice.rounds, table);
  if (choice.figures.contains(Figure::Service))
    measure_service(choice.folder, choice.pairs, choice.sessions, table);
  if (choice.figures.contains(Figure::Commits)) measure_commits(choice, table);
  if (choice.figures.contains(Figure::Failover)) measure_failover(choice, table);
  if (choice.figures.contains(Figure::Absent)) measure_absent(choice, table);
  if (choice.figures.contains(Figure::Resp)) measure_resp(choice, table);
  if (choice.figures.contains(Figure::Pipeline)) measure_pipeline(choice, table);
  if (choice.figures.contains(Figure::Redis)) measure_redis(choice, table);
  if (choice.figures.contains(Figure::Size)) measure_size(choice, table);
  if (choice.figures.contains(Figure::Values)) measure_values(choice, table);
  if (choice.figures.contains(Figure::Curve)) measure_curve(choice, table);
  if (choice.figures.contains(Figure::Changes)) measure_changes(choice, table);
  if (choice.figures.contains(Figure::Traffic)) measure_traffic(choice, table);
  if (choice.figures.contains(Figure::Shards)) measure_shards(choice, table);
  if (choice.figures.contains(Figure::Slow)) measure_slow_disk(choice, table);
  if (choice.figures.contains(Figure::Repair)) measure_repair(choice, table);
  if (choice.figures.contains(Figure::Restart)) measure_box_restart(choice, table);
  if (choice.figures.contains(Figure::Latency))
    measure_latency("one-way latency", {{"bare", bare_latency}, {kOvid, node_latency}}, choice,
                    table);
  if (choice.figures.contains(Figure::Mesh)) measure_mesh(choice, table);
  for (const int nodes : choice.nodes) measure_grids(choice, nodes, table);
  if (choice.figures.contains(Figure::Get)) measure_log(choice, table);
  if (choice.figures.contains(Figure::Http)) measure_http(choice, table);
  if (choice.figures.contains(Figure::Workflows) ||
      (choice.figures.contains(Figure::Http) && !choice.rates_only))
    measure_workflows(choice, table);
  if (choice.figures.contains(Figure::Journals)) measure_journals(choice, table);
  if (choice.figures.contains(Figure::Waiting)) measure_waiting(choice, table);
  if (choice.figures.contains(Figure::Tables)) measure_tables(choice, table);
  if (choice.figures.contains(Figure::Listeners)) measure_listeners(choice, table);
  if (choice.figures.contains(Figure::Overload)) measure_overload(choice, table);
  if (choice.figures.contains(Figure::Distance)) measure_distance(choice, table);
  const bool broadcasts =
      choice.figures.contains(Figure::One) || choice.figures.contains(Figure::All);
  if (broadcasts && choice.nats.empty() && !table.empty())
    table.skip(kNats, "nats-server not found in PATH (Debian package nats-server)");
}

}  // namespace ovid::bench
