#pragma once
// A closed-loop load generator for a Redis server or a `resp` gateway. It never retries.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "bench/commit_load.hpp"

namespace ovid::bench {

/// One connection per client, all served by the calling thread. Throws BenchError if one breaks.
class RespClients {
 public:
  /// Each client sends `pipeline` commands at a time.
  RespClients(int port, const CommitPlan& plan, int pipeline = 1);

  /// Sends until `done`, which is polled with the number of commands sent so far, and then waits
  /// for the remaining replies. Error replies are counted.
  Commits run_until(const std::function<bool(std::int64_t)>& done);
  Commits run_for(Clock::duration length);
  /// For the plan's length, after a warm-up. Throws BenchError if a command fails.
  Commits run();
  /// Writes each of `keys` keys at least `passes` times. Throws BenchError if a command fails.
  static Commits fill(int port, std::int64_t keys, int passes = 1);
  std::int64_t sent() const { return sent_; }

 private:
  struct Connection {
    Descriptor socket;
    std::string input{};
    int awaited = 0;
    int failed = 0;
    Clock::time_point sent{};
  };
  void send_batch(Connection& connection);
  void receive(Connection& connection);
  Commits require_success(const Commits& commits) const;

  const CommitPlan plan_;
  const int pipeline_;
  const Descriptor epoll_;
  std::vector<Connection> connections_;
  std::int64_t sent_ = 0;
  std::string output_;
  std::string last_error_;
};

}  // namespace ovid::bench
