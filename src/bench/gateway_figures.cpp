#include "bench/gateway_figures.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "bench/etcd_group.hpp"
#include "bench/redis_server.hpp"
#include "bench/resp_clients.hpp"
#include "bench/service_grid.hpp"

namespace ovid::bench {
namespace {

constexpr int kManyConnections = 256;
constexpr std::int64_t kReadKeys = 256;

Commits commits_at_leader(const Choice& choice, const CommitPlan& plan, bool curve) {
  const ServiceGrid grid(choice, {.curve = curve});
  const int port = grid.gateway_port(grid.leader());
  if (plan.reads) RespClients::fill(port, plan.keys);
  return RespClients(port, plan).run();
}

/// What is measured besides the store without encryption, and etcd.
enum class Also : std::uint8_t { Nothing, Curve, Redis };

void compare_with_etcd(const Choice& choice, CommitPlan plan, Also also, Table& table) {
  const bool curve = also == Also::Curve;
  plan.length = choice.seconds;
  plan.multiplexed = false;
  const std::string figure = fmt::format("{}{}, {} conn.", curve ? "curve: " : "",
                                         plan.reads ? "GET" : "SET", plan.clients);
  const std::string no_etcd = why_no_etcd(choice.etcd);
  CommitRows plain(figure, "ovid", "request");
  CommitRows encrypted(figure, "ovid, CURVE", "request");
  CommitRows redis(figure, kRedisGroup, "request");
  CommitRows etcd(figure, kEtcd, "request");
  for (int round = 0; round < choice.rounds; ++round) {
    plain.add(commits_at_leader(choice, plan, false));
    if (curve) encrypted.add(commits_at_leader(choice, plan, true));
    if (also == Also::Redis) {
      const RedisGroup group(choice);
      redis.add(RespClients(group.port(), plan).run());
    }
    if (no_etcd.empty())
      etcd.add(commits_of_etcd(choice.etcd, Folder(choice.folder).path(), plan, choice.sessions));
  }
  plain.show(table);
  if (curve) {
    encrypted.show(table);
    table.add_ratio(encrypted.rate, plain.rate);
  }
  if (also == Also::Redis) {
    redis.show(table);
    table.add_ratio(plain.rate, redis.rate);
  }
  if (!no_etcd.empty()) return table.skip(kEtcd, no_etcd);
  etcd.show(table);
  table.add_ratio((curve ? encrypted : plain).rate, etcd.rate);
}

Row largest_replica(const std::string& figure, const ServiceGrid& grid) {
  const auto bytes = [&](int box) { return grid.process(box).resident_bytes(); };
  return commit_row(figure, "ovid", "MiB", {mebibytes(std::max({bytes(0), bytes(1), bytes(2)}))});
}

}  // namespace

void measure_resp(const Choice& choice, Table& table) {
  const Also also = has_redis(table) ? Also::Redis : Also::Nothing;
  for (int clients = 1; clients <= kManyConnections; clients *= 4)
    compare_with_etcd(choice, {.clients = clients}, also, table);
  compare_with_etcd(choice, {.clients = kManyConnections, .keys = kReadKeys, .reads = true},
                    Also::Nothing, table);
}

void measure_curve(const Choice& choice, Table& table) {
  for (const int clients : {1, kManyConnections})
    compare_with_etcd(choice, {.clients = clients}, Also::Curve, table);
}

void measure_size(const Choice& choice, Table& table) {
  const std::int64_t many = 2 * choice.keys;
  const std::int64_t few = many / 10;
  const ServiceGrid small(choice, {});
  const ServiceGrid large(choice, {});
  const int small_port = small.gateway_port(small.leader());
  const int large_port = large.gateway_port(large.leader());
  RespClients::fill(small_port, few);
  RespClients::fill(large_port, many);
  const Row filled = largest_replica("memory, filled", large);
  RespClients small_clients(small_port, {kManyConnections, choice.seconds, few});
  RespClients large_clients(large_port, {kManyConnections, choice.seconds, many});
  CommitRows with_few("SET, by size", fmt::format("{} keys", few), "request");
  CommitRows with_many("SET, by size", fmt::format("{} keys", many), "request");
  for (int round = 0; round < choice.rounds; ++round) {
    with_few.add(small_clients.run());
    with_many.add(large_clients.run());
  }
  with_few.show(table);
  with_many.show(table);
  table.add_ratio(with_many.rate, with_few.rate);
  // A replica takes a snapshot when its log outgrows its state, so this spans at least one.
  const Commits rewrite = RespClients::fill(large_port, many, 2);
  table.add(commit_row("across a snapshot", "no answer for", "ms", {rewrite.gap_ms}));
  const Row rewritten = largest_replica("memory, overwritten", large);
  table.add(filled);
  table.add(rewritten);
  if (!has_redis(table)) return;
  const RedisServer server(choice);
  RespClients::fill(server.port(), many);
  const Row redis =
      commit_row(filled.figure, kRedis, "MiB", {mebibytes(server.process().resident_bytes())});
  table.add(redis);
  table.add_ratio(filled, redis);
  table.add_ratio(rewritten, redis);
}

}  // namespace ovid::bench
