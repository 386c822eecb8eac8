#pragma once
// The baseline for the store under Redis clients.

#include <array>
#include <optional>

#include "bench/folder.hpp"
#include "bench/measure.hpp"

namespace ovid::bench {

inline constexpr const char* kRedis = "redis-server";

/// If Redis is not installed, the table reports it as skipped.
bool has_redis(Table& table);

/// Syncs before each reply. A primary does not wait for its replicas.
class RedisServer {
 public:
  /// Starts the server, as a replica if it has a `primary`. Borrows both arguments.
  explicit RedisServer(const Choice& choice, const RedisServer* primary = nullptr);

  /// Returns once the server listens; it may still be loading its data.
  void start();
  void stop();
  /// Returns once that many replicas follow this server.
  void wait_for_replicas(int count) const;
  int port() const { return port_; }
  const Child& process() const { return *process_; }

 private:
  const Choice& choice_;
  const RedisServer* const primary_;
  const Folder folder_;
  const int port_;
  std::optional<Child> process_;
};

inline constexpr const char* kRedisGroup = "3 x Redis";

/// A primary and two replicas that follow it.
class RedisGroup {
 public:
  explicit RedisGroup(const Choice& choice);

  int port() const { return primary_.port(); }
  Seconds processor_time() const;

 private:
  const RedisServer primary_;
  const std::array<RedisServer, 2> replicas_;
};

}  // namespace ovid::bench
