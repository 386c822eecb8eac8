#pragma once
// The counterpart of PaxosGroup for a service file: a store with `replicas = 3`, and its clients as
// one agent in a fourth box.

#include "bench/commit_load.hpp"
#include "bench/measure.hpp"

namespace ovid::bench {

/// Unless `signal` is 0, the leader gets it during the measured time.
Commits commits_of_service(const Choice& choice, const CommitPlan& plan, int signal = 0);

}  // namespace ovid::bench
