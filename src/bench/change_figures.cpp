#include "bench/change_figures.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <string>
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

}  // namespace ovid::bench
