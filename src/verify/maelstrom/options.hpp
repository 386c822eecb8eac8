#pragma once

// The options of a Maelstrom test. The defaults are Maelstrom's.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "analysis/transactions/anomalies.hpp"
#include "verify/exec/child.hpp"
#include "verify/sim/network/datagram_network.hpp"

namespace ovid::maelstrom {

enum class Nemesis : std::uint8_t { Partition, OneWayPartition, Kill, Pause };

struct TestOptions {
  exec::Program program{};
  std::string workload = "lin-kv";
  std::vector<std::string> nodes{"n1", "n2", "n3", "n4", "n5"};
  std::size_t workers = 5;
  double seconds = 60;
  double rate = 5;  ///< operations per second
  sim::DatagramNetwork::Latency latency{};
  std::set<Nemesis> nemeses{};
  double nemesis_seconds = 10;
  std::string topology = "grid";
  double availability = 0;  ///< the least fraction of the operations that must succeed
  transactions::Model model = transactions::Model::StrictSerializable;
  int key_count = 10;
  int transaction_length_max = 4;
  int writes_per_key_max = 16;
  bool is_strict = false;  ///< warnings count as failures
  bool is_real_time = false;
};

inline base::Duration from_seconds(double seconds) {
  return base::Duration(static_cast<std::int64_t>(seconds * 1e9));
}

}  // namespace ovid::maelstrom
