#pragma once
// All figures. What is compared is measured in turns within one run.

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "bench/child.hpp"
#include "bench/table.hpp"

namespace ovid::bench {

enum class Figure : std::uint8_t {
  One,
  All,
  Latency,
  Startup,
  Crash,
  Stop,
  Idle,
  Get,
  Store,
  Watch,
  Service,
  Commits,
  Failover,
  Absent,
  Resp,
  Pipeline,
  Redis,
  Size,
  Values,
  Curve,
  Changes,
  Shards,
  Slow,
  Repair,
  Restart,
  Http,
  Tables,
  Workflows,
  Journals,
  Waiting,
  Listeners,
  Overload,
  Distance,
  Traffic,
  Mesh
};

struct Choice {
  std::set<Figure> figures;
  std::vector<int> nodes{3, 8, 16};
  std::vector<int> bytes{32, 1024};
  std::vector<int> mesh_bytes{32, 1000, 100'000, 1 << 20, 64 << 20};
  std::int64_t deliveries = 2'000'000;  ///< per round, divided by the receivers
  int rounds = 5;
  int pairs = 30;                    ///< of latency runs
  int trials = 15;                   ///< crashes and stops
  std::chrono::seconds seconds{10};  ///< of each run of a replicated service
  std::int64_t keys = 1'000'000;
  int round_trip_ms = 50;  ///< between the boxes of `distance`
  int handler_ms = 9;      ///< of its costly handlers
  Sessions sessions = Sessions::Own;
  std::string folder = ".";           ///< where the figures `store` and `service` write
  std::string program;                ///< measured as "ovid"
  std::string against;                ///< another such program, measured in turn; empty: none
  std::string nats;                   ///< the path of nats-server; empty: NATS core is skipped
  std::string etcd;                   ///< the path of etcd; empty: it is skipped
  std::string restate;                ///< the directory with its node_modules; empty: it is skipped
  std::vector<std::string> counters;  ///< application types that `http` compares with Python's
  std::string counter_directory = ".";
  bool rates_only = false;  ///< `http` measures only its counters, over many connections
};

/// Returns the same choice for the program of `--against`.
inline Choice other_build_of(Choice choice) {
  choice.program = choice.against;
  return choice;
}

/// BenchError if something cannot be measured.
void measure(const Choice& choice, Table& table);

}  // namespace ovid::bench
