#pragma once
// etcd (https://etcd.io), a replicated key-value store, for comparison: three members, and clients
// that put values with one loop over gRPC.

#include <string>

#include "bench/child.hpp"
#include "bench/commit_load.hpp"

namespace ovid::bench {

inline constexpr const char* kEtcd = "etcd";

/// Why it cannot be measured; empty if it can. `program`: the path of etcd, empty if there is none.
std::string why_no_etcd(const std::string& program);

/// Puts or linearizable gets of 100 B, at the leader. `folder`: an empty one, for the data.
/// BenchError if a process ends.
Commits commits_of_etcd(const std::string& program, const std::string& folder,
                        const CommitPlan& plan, Sessions sessions);

}  // namespace ovid::bench
