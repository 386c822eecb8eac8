#pragma once
// A closed-loop load generator for HTTP/1.1 servers on loopback whose replies have a
// Content-Length. It never retries a measured request.

#include <functional>
#include <string>
#include <vector>

#include "bench/commit_load.hpp"

namespace ovid::bench {

struct HttpCall {
  std::string target;
  std::string body{};      ///< the JSON of a POST; empty: a GET
  std::string expected{};  ///< the reply's body, apart from trailing whitespace; empty: any
  std::string idempotency_key{};
};

/// Returns the calls of the next job, which one client makes in order; none if the run is over.
using HttpJobs = std::function<std::vector<HttpCall>()>;

/// Runs the jobs on `clients` connections, which are spread evenly over `ports`, and adds each job
/// to `times`. Throws BenchError at the first reply that is not the expected success.
void run_http_jobs(const std::vector<int>& ports, int clients, const HttpJobs& jobs,
                   CommitTimes& times);

/// Repeats the call while a server starts. Throws BenchError if it still fails after kPatience.
void repeat_until_success(int port, const HttpCall& call);

}  // namespace ovid::bench
