#pragma once
// Three replicas and their clients, each in a box of its own.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/child.hpp"
#include "bench/commit_load.hpp"

namespace ovid::bench {

/// What the replicas serve: a list of all requests, or the key-value store of Ovid.
enum class Replicated : std::uint8_t { List, Store };

class PaxosGroup {
 public:
  /// Starts everything. `folder`: an empty one, for the configuration and the data.
  PaxosGroup(std::string folder, Replicated what, const CommitPlan& plan, Sessions sessions);

  /// Waits for the end of the run. BenchError if a process ends before.
  Commits commits() const;
  /// Kills the leader, or stops it, when the clients are at work, and waits for the end.
  Commits commits_without_leader(int signal);

 private:
  std::vector<Child> processes_;  // the clients, and the replicas that follow
  std::optional<Child> leader_;
  const CommitPlan plan_;
};

}  // namespace ovid::bench
