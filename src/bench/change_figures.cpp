#include "bench/change_figures.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "bench/resp_clients.hpp"
#include "bench/service_grid.hpp"
#include "bench/service_group.hpp"

namespace ovid::bench {
namespace {

constexpr int kChangeClients = 50;
constexpr std::chrono::minutes kApplyTimeout{10};

/// One step of docs/operating/changes.md.
class MeasuredChange {
 public:
  MeasuredChange(const std::string& figure, StoreShape target)
      : target_(std::move(target)),
        before_(figure, "before", "request"),
        during_(figure, "during", "request"),
        duration_(commit_row(figure, "ovid apply", "s")),
        slowest_(commit_row(figure, "slowest request", "ms")),
        failed_(commit_row(figure, "failed", "requests")) {}

  void run(const Choice& choice, ServiceGrid& grid, RespClients& clients) {
    grid.configure(target_);
    before_.add(clients.run());
    const auto began = Clock::now();
    const Child apply =
        Child::run({choice.program, "apply", grid.file(), "--yes"}, choice.sessions);
    const Commits commits = clients.run_until(
        [&](std::int64_t) { return apply.ended() || Clock::now() > began + kApplyTimeout; });
    if (!apply.succeeded()) throw BenchError("ovid apply: " + apply.ended().value_or("timed out"));
    during_.add(commits);
    duration_.samples.push_back(Seconds(Clock::now() - began).count());
    slowest_.samples.push_back(commits.slowest_ms);
    failed_.samples.push_back(commits.failed);
  }

  void show(Table& table) const {
    before_.show(table);
    during_.show(table);
    table.add_ratio(during_.rate, before_.rate);
    for (const Row& each : {duration_, slowest_, failed_}) table.add(each);
  }

 private:
  StoreShape target_;
  CommitRows before_, during_;
  Row duration_, slowest_, failed_;
};

class ShardedStore {
 public:
  ShardedStore(const Choice& choice, int shards)
      : grid_(choice, {.boxes = 5, .shards = shards}),
        port_(grid_.gateway_port(grid_.leader())),
        clients_(port_, {kChangeClients, choice.seconds, choice.keys}),
        rows_("SET, by shards", fmt::format("shards = {}", shards), "request"),
        servers_(commit_row("SET, by shards, boxes", rows_.rate.of, "us CPU/request")) {
    RespClients::fill(port_, choice.keys);
  }

  void run() {
    const Seconds processor = grid_.processor_time();
    const std::int64_t sent = clients_.sent();
    rows_.add(clients_.run());
    servers_.samples.push_back(1e6 * (grid_.processor_time() - processor).count() /
                               static_cast<double>(clients_.sent() - sent));
  }

  void show(Table& table) const {
    rows_.show(table);
    table.add(servers_);
  }

  const Row& servers() const { return servers_; }

 private:
  ServiceGrid grid_;
  int port_;
  RespClients clients_;
  CommitRows rows_;
  Row servers_;
};

double loopback_kilobytes() {
  std::ifstream counters("/proc/net/dev");
  double bytes = 0;
  for (std::string word; counters >> word;)
    if (word == "lo:" && counters >> bytes) return bytes / 1e3;
  throw BenchError("cannot read the loopback interface's counter in /proc/net/dev");
}

/// Makes ten writes a second, and returns the row with the traffic of each beyond the idle traffic.
Row measure_sparse_writes(const Choice& choice, const ServiceGrid& grid, Table& table) {
  constexpr std::chrono::milliseconds kInterval{100};
  constexpr std::int64_t kSparseKeys = 1000;
  const auto boxes = static_cast<int>(grid.ports().size());
  const std::string of = fmt::format("{} boxes", boxes);
  Row idle{"traffic, idle", of, boxes, 0, "kB/s", {}};
  Row write{"traffic, write", of, boxes, 0, "kB", {}};
  RespClients::fill(grid.gateway_port(0), kSparseKeys);
  RespClients client(grid.gateway_port(0), {.keys = kSparseKeys});
  const std::int64_t writes = choice.seconds / kInterval;
  for (int round = 0; round < choice.rounds; ++round) {
    // A box tells one peer in each second that it has written; see cluster::Generations.
    std::this_thread::sleep_for(std::chrono::seconds(boxes + 1));
    const double before = loopback_kilobytes();
    std::this_thread::sleep_for(choice.seconds);
    const double between = loopback_kilobytes();
    const auto began = Clock::now();
    for (std::int64_t i = 1; i <= writes; ++i) {
      if (client.run_until([](std::int64_t) { return true; }).failed > 0)
        throw BenchError("a write failed");
      std::this_thread::sleep_until(began + i * kInterval);
    }
    idle.samples.push_back((between - before) / Seconds(choice.seconds).count());
    const double unrelated = idle.samples.back() * Seconds(Clock::now() - began).count();
    write.samples.push_back((loopback_kilobytes() - between - unrelated) /
                            static_cast<double>(writes));
  }
  table.add(idle);
  table.add(write);
  return write;
}

}  // namespace

void measure_failover(const Choice& choice, Table& table) {
  for (const int signal : {SIGKILL, SIGSTOP}) {
    Row gap = commit_row(signal == SIGKILL ? "failover, killed" : "failover, stopped",
                         "no answer for", "ms");
    for (int round = 0; round < choice.rounds; ++round)
      gap.samples.push_back(commits_of_service(choice, {1, choice.seconds}, signal).gap_ms);
    table.add(gap);
  }
}

void measure_absent(const Choice& choice, Table& table) {
  constexpr int kPasses = 100;
  const ServiceGrid grid(choice, {});
  const int leader = grid.leader();
  grid.process((leader + 1) % 3).send_signal(SIGKILL);
  for (int part = 1; part <= 3; ++part) {
    std::uint64_t memory = 0;
    std::uint64_t disk = 0;
    for (int pass = 0; pass < kPasses; ++pass) {
      RespClients::fill(grid.gateway_port(leader), choice.keys / kPasses);
      for (const int box : {leader, (leader + 2) % 3}) {
        memory = std::max(memory, grid.process(box).resident_bytes());
        disk = std::max(disk, grid.disk_bytes(box));
      }
    }
    const std::string of = fmt::format("peak in third {}", part);
    table.add(commit_row("replica absent, memory", of, "MiB", {mebibytes(memory)}));
    table.add(commit_row("replica absent, disk", of, "MiB", {mebibytes(disk)}));
  }
}

void measure_changes(const Choice& choice, Table& table) {
  const StoreShape single{.boxes = 1, .replicas = 1};
  std::array changes{MeasuredChange("to 3 replicas", {}),
                     MeasuredChange("to 4 shards", {.boxes = 5, .shards = 4}),
                     MeasuredChange("back to 1 box", single)};
  for (int round = 0; round < choice.rounds; ++round) {
    ServiceGrid grid(choice, single);
    RespClients::fill(grid.gateway_port(0), choice.keys);
    RespClients clients(grid.gateway_port(0), {kChangeClients, choice.seconds, choice.keys});
    for (MeasuredChange& change : changes) change.run(choice, grid, clients);
  }
  for (const MeasuredChange& change : changes) change.show(table);
}

void measure_shards(const Choice& choice, Table& table) {
  ShardedStore one(choice, 1);
  ShardedStore four(choice, 4);
  for (int round = 0; round < choice.rounds; ++round) {
    one.run();
    four.run();
  }
  one.show(table);
  four.show(table);
  table.add_ratio(four.servers(), one.servers());
}

void measure_traffic(const Choice& choice, Table& table) {
  const Row narrow = measure_sparse_writes(choice, ServiceGrid(choice, {}), table);
  StoreShape shape{.boxes = std::max(3, std::ranges::max(choice.nodes)), .shards = 64};
  ServiceGrid grid(choice, shape);
  const Row wide = measure_sparse_writes(choice, grid, table);
  table.add_ratio(wide, narrow);

  ++shape.shards;
  grid.configure(shape);
  const double before = loopback_kilobytes();
  const auto deadline = Clock::now() + kApplyTimeout;
  const Child apply = Child::run({choice.program, "apply", grid.file(), "--yes"}, choice.sessions);
  while (!apply.ended() && Clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  if (!apply.succeeded()) throw BenchError("ovid apply: " + apply.ended().value_or("timed out"));
  table.add({"traffic, 65th shard",
             wide.of,
             shape.boxes,
             0,
             "MB",
             {(loopback_kilobytes() - before) / 1e3}});
}

}  // namespace ovid::bench
