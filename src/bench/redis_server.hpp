#pragma once
// The baseline for the store under Redis clients.

#include <optional>

#include "bench/folder.hpp"
#include "bench/measure.hpp"

namespace ovid::bench {

inline constexpr const char* kRedis = "redis-server";

/// If Redis is not installed, the table reports it as skipped.
bool has_redis(Table& table);

/// Unreplicated, and syncs before each reply.
class RedisServer {
 public:
  /// Starts the server. Borrows `choice`.
  explicit RedisServer(const Choice& choice);

  /// Returns once the server listens; it may still be loading its data.
  void start();
  void stop();
  int port() const { return port_; }
  const Child& process() const { return *process_; }

 private:
  const Choice& choice_;
  const Folder folder_;
  const int port_;
  std::optional<Child> process_;
};

}  // namespace ovid::bench
