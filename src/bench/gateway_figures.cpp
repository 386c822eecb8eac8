#include "bench/gateway_figures.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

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

struct ValueKind {
  const char* name;
  const char* arguments;  ///< They let a script add element `j` to `key`.
  bool is_collection = true;
};

constexpr std::array kValueKinds{
    ValueKind{"string", "'SET', key, 'value:' .. j", false},
    ValueKind{"expiring string", "'SET', key, 'value:' .. j, 'EX', 86400", false},
    ValueKind{"hash", "'HSET', key, 'field:' .. j, 'value:' .. j"},
    ValueKind{"list", "'RPUSH', key, 'value:' .. j"},
    ValueKind{"set", "'SADD', key, 'member:' .. j"},
    ValueKind{"set of integers", "'SADD', key, 100000 + j"},
    ValueKind{"sorted set", "'ZADD', key, 100000 + j, 'member:' .. j"},
    ValueKind{"stream", "'XADD', key, '*', 'field', 'value:' .. j"}};

/// Fills an empty server, and returns the growth of its resident memory for each key.
double bytes_per_key(const Child& server, int port, const ValueKind& kind, int elements,
                     std::int64_t keys) {
  constexpr int kElementsPerScript = 10'000;
  const std::string script = fmt::format(
      "for i = ARGV[1] + 0, ARGV[2] - 1 do local key = 'session:' .. i "
      "for j = 1, {} do redis.call({}) end end return 'done'",
      elements, kind.arguments);
  const auto before = static_cast<double>(server.resident_bytes());
  for (std::int64_t first = 0, end = 0; first < keys; first = end) {
    end = std::min(keys, first + kElementsPerScript / elements);
    const std::string reply =
        output_of({app::program_in_path("redis-cli"), "-h", "127.0.0.1", "-p", std::to_string(port),
                   "EVAL", script, "0", std::to_string(first), std::to_string(end)});
    if (!reply.starts_with("done")) throw BenchError("cannot fill the store: " + reply);
  }
  return std::max(
      1.0, (static_cast<double>(server.resident_bytes()) - before) / static_cast<double>(keys));
}

void compare_values(const Choice& choice, const ValueKind& kind, int elements, Table& table) {
  const std::string figure =
      kind.is_collection ? fmt::format("{}, {}", kind.name, elements) : kind.name;
  const ServiceGrid grid(choice, {.boxes = 1, .replicas = 1});
  const RedisServer server(choice);
  const auto fill = [&](const char* of, const Child& process, int port) {
    Row row{figure,      of,
            1,           0,
            "bytes/key", {bytes_per_key(process, port, kind, elements, choice.keys / elements)}};
    table.add(row);
    return row;
  };
  const Row ovid = fill("ovid", grid.process(0), grid.gateway_port(0));
  table.add_ratio(ovid, fill(kRedis, server.process(), server.port()));

  RespClients client(grid.gateway_port(0), {.clients = 1, .keys = 1});
  const Child backup =
      Child::run({choice.program, "backup", grid.file(), "kv", "-o", grid.file() + ".backup"},
                 choice.sessions);
  const Commits commits =
      client.run_until([&](std::int64_t sent) { return sent > 0 && backup.ended(); });
  if (!backup.succeeded()) throw BenchError("ovid backup: " + backup.ended().value_or(""));
  table.add({figure, "backup, slowest SET", 1, 0, "ms", {commits.slowest_ms}});
  table.add({figure,
             "backup, peak memory",
             1,
             0,
             "MiB",
             {mebibytes(grid.process(0).peak_resident_bytes())}});
}

}  // namespace

void measure_values(const Choice& choice, Table& table) {
  if (!has_redis(table)) return;
  for (const ValueKind& kind : kValueKinds)
    for (const int elements : kind.is_collection ? std::vector{2, 10, 100} : std::vector{1})
      compare_values(choice, kind, elements, table);
}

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
