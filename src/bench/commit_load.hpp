#pragma once
// Clients of a replicated service, all in one process: how many requests are answered, and how
// soon.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/child.hpp"
#include "bench/table.hpp"

namespace ovid::bench {

/// What clients have seen in the measured time.
struct Commits {
  double per_s = 0;
  double median_us = 0;  ///< from a request to its answer
  double p99_us = 0;
  double client_us = 0;  ///< processor time of the clients' process for each answer
  double gap_ms = 0;     ///< the longest time without any answer
  double slowest_ms = 0;
  double failed = 0;  ///< requests, which `per_s` leaves out
};

/// So many clients with one request each, for so long after a warm-up of a fifth of that.
struct CommitPlan {
  int clients = 1;
  std::chrono::seconds length{10};
  std::int64_t keys = 0;  ///< 0: each request has a new key
  bool reads = false;
  bool multiplexed = true;  ///< etcd's clients share one connection

  static constexpr std::size_t kKeyBytes = 12;
  /// Any `keys` consecutive requests visit each key once, in a scattered order.
  std::string key(std::int64_t request) const;
  std::chrono::milliseconds warm_up() const { return std::chrono::milliseconds(length) / 5; }
};

/// The replies since `start`, and the CPU time of this process since construction.
class CommitTimes {
 public:
  explicit CommitTimes(Clock::time_point start);

  /// The last reply to a batch of requests has just arrived.
  void add(Clock::time_point sent, Clock::time_point now, int requests, int failed);
  /// Needs at least one reply.
  Commits summary() const;

 private:
  const Clock::time_point start_;
  const double processor_;  // seconds
  Clock::time_point last_;
  std::vector<double> times_;  // seconds
  double gap_ = 0;             // seconds
  double requests_ = 0;
  double failed_ = 0;
};

/// Keeps the time of all requests of a run. Used on one thread.
class CommitLoad {
 public:
  CommitLoad(const Channel& parent, const CommitPlan& plan);

  void asks(int client) { began_[static_cast<std::size_t>(client)] = Clock::now(); }
  /// False when the time is over: then the parent was told the results.
  bool answered(int client, bool failed = false);

 private:
  const Channel& parent_;
  const CommitPlan plan_;
  const Clock::time_point start_;         // of the measured time
  std::vector<Clock::time_point> began_;  // by client
  std::optional<CommitTimes> times_;
  bool is_over_ = false;
};

/// The results of the load in `from`. Throws BenchError if a request has failed.
Commits hear_commits(const Child& from, const std::vector<Child>& group);

/// A row about three replicas and values of kValueBytes.
Row commit_row(std::string figure, std::string of, std::string unit,
               std::vector<double> samples = {});

inline double mebibytes(std::uint64_t bytes) {
  return static_cast<double>(bytes) / (1 << 20);
}

/// The rows of one contender.
struct CommitRows {
  Row rate, client, median, p99;

  CommitRows(const std::string& figure, const std::string& of,
             const std::string& counted = "commit");
  void add(const Commits& commits);
  void show(Table& table) const;
};

}  // namespace ovid::bench
