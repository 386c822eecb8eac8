#include "bench/redis_server.hpp"

#include <chrono>
#include <string>
#include <vector>

#include "bench/loopback.hpp"

namespace ovid::bench {

bool has_redis(Table& table) {
  if (!app::program_in_path(kRedis).empty() && !app::program_in_path("redis-benchmark").empty())
    return true;
  table.skip(kRedis, "it or redis-benchmark is not in PATH (Debian package redis-server)");
  return false;
}

RedisServer::RedisServer(const Choice& choice, const RedisServer* primary)
    : choice_(choice), primary_(primary), folder_(choice.folder), port_(free_ports(1)) {
  start();
}

void RedisServer::start() {
  std::vector<std::string> command{app::program_in_path(kRedis), "--dir", folder_.path()};
  command.insert(command.end(), {"--bind", "127.0.0.1", "--port", std::to_string(port_), "--save",
                                 "", "--appendonly", "yes", "--appendfsync", "always",
                                 "--repl-diskless-sync-delay", "0"});
  if (primary_)
    command.insert(command.end(), {"--replicaof", "127.0.0.1", std::to_string(primary_->port())});
  process_.emplace(Child::run(command, choice_.sessions));
  connect_to(port_, *process_);
}

void RedisServer::wait_for_replicas(int count) const {
  const std::string wanted = std::to_string(count);
  const std::string reply =
      output_of({app::program_in_path("redis-cli"), "-p", std::to_string(port_), "wait", wanted,
                 std::to_string(std::chrono::milliseconds(kPatience).count())});
  if (reply != wanted + "\n") throw BenchError("the replicas of Redis do not follow: " + reply);
}

void RedisServer::stop() {
  process_->terminate();
}

RedisGroup::RedisGroup(const Choice& choice)
    : primary_(choice), replicas_{RedisServer(choice, &primary_), RedisServer(choice, &primary_)} {
  primary_.wait_for_replicas(static_cast<int>(replicas_.size()));
}

Seconds RedisGroup::processor_time() const {
  Seconds total = primary_.process().processor_time();
  for (const RedisServer& each : replicas_) total += each.process().processor_time();
  return total;
}

}  // namespace ovid::bench
