#include "bench/redis_server.hpp"

#include <string>

#include "bench/loopback.hpp"

namespace ovid::bench {

bool has_redis(Table& table) {
  if (!app::program_in_path(kRedis).empty() && !app::program_in_path("redis-benchmark").empty())
    return true;
  table.skip(kRedis, "it or redis-benchmark is not in PATH (Debian package redis-server)");
  return false;
}

RedisServer::RedisServer(const Choice& choice)
    : choice_(choice), folder_(choice.folder), port_(free_ports(1)) {
  start();
}

void RedisServer::start() {
  process_.emplace(Child::run(
      {app::program_in_path(kRedis), "--bind", "127.0.0.1", "--port", std::to_string(port_),
       "--dir", folder_.path(), "--save", "", "--appendonly", "yes", "--appendfsync", "always"},
      choice_.sessions));
  connect_to(port_, *process_);
}

void RedisServer::stop() {
  process_->terminate();
}

}  // namespace ovid::bench
