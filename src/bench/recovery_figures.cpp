#include "bench/recovery_figures.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "bench/asker.hpp"
#include "bench/redis_server.hpp"
#include "bench/resp_clients.hpp"
#include "bench/service_grid.hpp"

namespace ovid::bench {
namespace {

constexpr int kSlowDiskClients = 50;
constexpr std::chrono::seconds kSlowDiskGrace{5};
constexpr std::int64_t kPairBytes = CommitPlan::kKeyBytes + kValueBytes;

/// What one box of three has received from its peers since it started, duplicates included.
std::uint64_t received_bytes(const Choice& choice, const ServiceGrid& grid, int box) {
  // The box publishes one event for each peer every second.
  std::istringstream events(
      output_of({choice.program, "watch", grid.file(), ServiceGrid::name(box), "--kind",
                 "figures_of_link", "--json", "--count", "2", "--for", "30s"}));
  std::uint64_t total = 0;
  for (int peer = 0; peer < 2; ++peer) {
    std::string event;
    if (!std::getline(events, event)) throw BenchError("a box publishes no link statistics");
    total += nlohmann::json::parse(event).at("bytes_received").get<std::uint64_t>();
  }
  return total;
}

/// Starts the server, and returns the milliseconds until it has returned a stored value.
template <typename Start>
double ms_until_serving(int port, std::int64_t keys, const Start& start) {
  const auto began = Clock::now();
  start();
  RespClients client(port, {.keys = keys, .reads = true});
  while (client.run_until([](std::int64_t) { return true; }).failed > 0) {
    if (Clock::now() > began + kPatience) throw BenchError("a restarted server does not serve");
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return 1e3 * Seconds(Clock::now() - began).count();
}

}  // namespace

void measure_slow_disk(const Choice& choice, Table& table) {
  const char* const figure = "SET, 4 shards";
  CommitRows healthy(figure, "healthy", "request");
  CommitRows slow(figure, "slow disk", "request");
  Row slowest = commit_row("slow disk", "slowest request", "ms");
  Row failed = commit_row("slow disk", "failed", "requests");
  Row slowest_at_onset = commit_row("slow disk, onset", "slowest request", "ms");
  for (int round = 0; round < choice.rounds; ++round) {
    const ServiceGrid grid(choice, {.shards = 4, .slow_disks = true});
    const int leader = grid.leader();
    RespClients clients(grid.gateway_port((leader + 1) % 3), {kSlowDiskClients, choice.seconds});
    healthy.add(clients.run());
    grid.process(leader).channel().say(0);
    slowest_at_onset.samples.push_back(
        clients.run_for(std::min(kSlowDiskGrace, choice.seconds)).slowest_ms);
    hear(grid.process(leader), {});  // a sync has been delayed
    const Commits commits = clients.run_for(choice.seconds);
    slow.add(commits);
    slowest.samples.push_back(commits.slowest_ms);
    failed.samples.push_back(commits.failed);
  }
  healthy.show(table);
  slow.show(table);
  table.add_ratio(slow.rate, healthy.rate);
  for (const Row& each : {slowest, failed, slowest_at_onset}) table.add(each);
}

void measure_repair(const Choice& choice, Table& table) {
  constexpr int kWiped = 2;
  for (const int shards : {1, 128}) {
    const std::string figure = fmt::format("repair, shards = {}", shards);
    Row traffic = commit_row(figure, "traffic", "MiB");
    Row data = commit_row(figure, "data", "MiB");
    ServiceGrid grid(choice, {.shards = shards});
    RespClients::fill(grid.gateway_port(grid.leader()), choice.keys);
    for (int round = 0; round < choice.rounds; ++round) {
      grid.stop(kWiped);
      std::filesystem::remove_all(grid.directory(kWiped));
      grid.start(kWiped);
      grid.leader();  // waits until every replica votes
      traffic.samples.push_back(mebibytes(received_bytes(choice, grid, kWiped)));
      data.samples.push_back(mebibytes(static_cast<std::uint64_t>(choice.keys * kPairBytes)));
    }
    table.add(traffic);
    table.add(data);
    table.add_ratio(traffic, data);
  }
}

void measure_box_restart(const Choice& choice, Table& table) {
  const std::int64_t keys = 10 * choice.keys;
  ServiceGrid grid(choice, {.boxes = 1, .replicas = 1, .capacity = 2 * keys * kPairBytes});
  RespClients::fill(grid.gateway_port(0), keys);
  const double running_mib = mebibytes(grid.process(0).resident_bytes());
  grid.stop(0);
  std::optional<RedisServer> server;
  if (has_redis(table)) {
    RespClients::fill(server.emplace(choice).port(), keys);
    server->stop();
  }
  const auto single = [](const std::string& figure, const char* of, const char* unit) {
    return Row{figure, of, 1, int{kValueBytes}, unit, {}};
  };
  Row ovid = single(fmt::format("restart, {} keys", keys), "ovid", "ms");
  Row redis = single(ovid.figure, kRedis, "ms");
  Row peak = single("restart, memory", "peak", "MiB");
  Row running = single(peak.figure, "running", "MiB");
  for (int round = 0; round < choice.rounds; ++round) {
    ovid.samples.push_back(ms_until_serving(grid.gateway_port(0), keys, [&] { grid.start(0); }));
    peak.samples.push_back(mebibytes(grid.process(0).peak_resident_bytes()));
    running.samples.push_back(running_mib);
    grid.stop(0);
    if (!server) continue;
    redis.samples.push_back(ms_until_serving(server->port(), keys, [&] { server->start(); }));
    server->stop();
  }
  table.add(peak);
  table.add(running);
  table.add_ratio(peak, running);
  table.add(ovid);
  if (!server) return;
  table.add(redis);
  table.add_ratio(ovid, redis);
}

}  // namespace ovid::bench
