#pragma once

// Plans the faults of a test. Each nemesis alternates between a fault and a healthy time.

#include <cstdint>
#include <string>
#include <vector>

#include "verify/maelstrom/options.hpp"

namespace ovid::maelstrom {

struct Fault {
  Nemesis kind = Nemesis::Partition;
  base::Duration at{};
  base::Duration end{};                           ///< at the latest at the time limit
  std::vector<std::size_t> nodes{};               ///< the nodes that are killed or paused
  std::vector<sim::DatagramNetwork::Path> cut{};  ///< the paths that a partition cuts
  std::string text{};
};

std::vector<Fault> plan_faults(const TestOptions& options, std::uint64_t seed);

}  // namespace ovid::maelstrom
