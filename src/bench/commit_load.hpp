#pragma once
// Clients of a replicated service, all in one process: how many requests are answered, and how
// soon.

#include <chrono>
#include <cstddef>
#include <vector>

#include "bench/child.hpp"

namespace ovid::bench {

/// What clients have seen in the measured time.
struct Commits {
  double per_s = 0;
  double median_us = 0;  ///< from a request to its answer
  double p99_us = 0;
  double client_us = 0;  ///< processor time of the clients' process for each answer
  double gap_ms = 0;     ///< the longest time without any answer
};

/// So many clients with one request each, for so long after a warm-up of a fifth of that.
struct CommitPlan {
  int clients = 1;
  std::chrono::seconds length{10};
};

/// Keeps the time of all requests of a run. Used on one thread.
class CommitLoad {
 public:
  CommitLoad(const Channel& parent, const CommitPlan& plan);

  void asks(int client) { began_[static_cast<std::size_t>(client)] = Clock::now(); }
  /// False when the time is over: then the parent was told the results.
  bool answered(int client);

 private:
  void tell() const;

  const Channel& parent_;
  const CommitPlan plan_;
  const Clock::time_point start_;         // of the measured time
  std::vector<Clock::time_point> began_;  // by client
  std::vector<double> times_;             // seconds
  Clock::time_point last_;                // the last answer
  double gap_ = 0;                        // seconds
  double processor_ = 0;                  // seconds until the measured time
  bool is_over_ = false;
};

/// What a load in the first of these processes has told.
Commits hear_commits(const std::vector<Child>& processes);

}  // namespace ovid::bench
