#include "bench/redis_figures.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <sys/resource.h>

#include "bench/commit_load.hpp"
#include "bench/redis_server.hpp"
#include "bench/service_grid.hpp"

namespace ovid::bench {
namespace {

struct RedisLoad {
  const char* command;
  int pipeline;
  std::int64_t requests;  ///< for each of `--seconds`
  int connections = 50;

  std::string name() const {
    return fmt::format("{}{}", command,
                       pipeline > 1       ? ", -P 16"
                       : connections == 1 ? ", -c 1"
                                          : "");
  }
};

constexpr RedisLoad kPipelinedWrites{"SET", 16, 200'000};
/// In this order, so that most reads find a value.
constexpr std::array kRedisLoads{RedisLoad{"SET", 1, 2000, 1}, RedisLoad{"SET", 1, 30'000},
                                 kPipelinedWrites, RedisLoad{"GET", 1, 60'000},
                                 RedisLoad{"GET", 16, 400'000}};

double reaped_children_us() {
  rusage used{};
  getrusage(RUSAGE_CHILDREN, &used);
  return static_cast<double>((used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1'000'000 +
                             used.ru_utime.tv_usec + used.ru_stime.tv_usec);
}

/// redis-benchmark exits with an error at the first error reply.
Commits redis_benchmark(int port, const RedisLoad& load, std::int64_t requests) {
  const double before_us = reaped_children_us();
  const std::string csv = output_of(
      {app::program_in_path("redis-benchmark"), "-h", "127.0.0.1", "-p", std::to_string(port), "-t",
       load.command, "-c", std::to_string(load.connections), "-P", std::to_string(load.pipeline),
       "-d", "100", "-r", "200000", "-n", std::to_string(requests), "--csv"});
  // "SET","<per second>", then the mean, minimum, p50, p95, p99 and maximum in milliseconds
  const auto column = [&](int number) {
    std::size_t at = csv.find(fmt::format("\"{}\"", load.command));
    for (; number > 0 && at != std::string::npos; --number) at = csv.find(",\"", at + 1);
    if (at == std::string::npos) throw BenchError("unexpected output of redis-benchmark: " + csv);
    return std::stod(csv.substr(at + 2));
  };
  return {column(1), 1e3 * column(4), 1e3 * column(6),
          (reaped_children_us() - before_us) / static_cast<double>(requests)};
}

/// One contender's results under each of kRedisLoads.
struct RedisLoadRows {
  std::vector<Row> rates, costs;

  explicit RedisLoadRows(const std::string& of) {
    for (const RedisLoad& load : kRedisLoads) {
      rates.push_back(commit_row(load.name(), of, "requests/s"));
      costs.push_back(commit_row(load.name() + ", servers", of, "us CPU/request"));
    }
  }

  void run(const Choice& choice, int port, const std::function<Seconds()>& processor_time) {
    for (std::size_t i = 0; i < kRedisLoads.size(); ++i) {
      const std::int64_t requests = kRedisLoads[i].requests * choice.seconds.count();
      const Seconds before = processor_time();
      rates[i].samples.push_back(redis_benchmark(port, kRedisLoads[i], requests).per_s);
      costs[i].samples.push_back(1e6 * (processor_time() - before).count() /
                                 static_cast<double>(requests));
    }
  }

  void run_on_store(const Choice& choice, int shards) {
    const ServiceGrid grid(choice, {.shards = shards});
    run(choice, grid.gateway_port(grid.leader()), [&] { return grid.processor_time(); });
  }

  void run_on_redis(const Choice& choice) {
    const RedisGroup group(choice);
    run(choice, group.port(), [&] { return group.processor_time(); });
  }
};

}  // namespace

void measure_pipeline(const Choice& choice, Table& table) {
  if (!has_redis(table)) return;
  const std::int64_t requests = kPipelinedWrites.requests * choice.seconds.count();
  CommitRows ovid("SET, pipelined", "ovid", "request");
  CommitRows redis("SET, pipelined", kRedis, "request");
  for (int round = 0; round < choice.rounds; ++round) {
    redis.add(redis_benchmark(RedisServer(choice).port(), kPipelinedWrites, requests));
    const ServiceGrid grid(choice, {});
    ovid.add(redis_benchmark(grid.gateway_port(grid.leader()), kPipelinedWrites, requests));
  }
  ovid.show(table);
  redis.show(table);
  table.add_ratio(ovid.rate, redis.rate);
}

void measure_redis(const Choice& choice, Table& table) {
  if (!has_redis(table)) return;
  const Choice other_build = other_build_of(choice);
  RedisLoadRows ovid("ovid"), sharded("ovid, 4 shards"), redis(kRedisGroup), other("the other");
  for (int round = 0; round < choice.rounds; ++round) {
    redis.run_on_redis(choice);
    sharded.run_on_store(choice, 4);
    ovid.run_on_store(choice, 1);
    if (!choice.against.empty()) other.run_on_store(other_build, 1);
  }
  for (std::size_t i = 0; i < kRedisLoads.size(); ++i) {
    for (const RedisLoadRows* each : {&ovid, &sharded, &redis, &other}) {
      if (each->rates[i].samples.empty()) continue;
      table.add(each->rates[i]);
      table.add(each->costs[i]);
    }
    table.add_ratio(ovid.rates[i], redis.rates[i]);
    table.add_ratio(sharded.rates[i], ovid.rates[i]);
    if (choice.against.empty()) continue;
    table.add_ratio(ovid.rates[i], other.rates[i]);
    table.add_ratio(ovid.costs[i], other.costs[i]);
  }
}

}  // namespace ovid::bench
