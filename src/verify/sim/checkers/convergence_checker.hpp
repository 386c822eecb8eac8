#pragma once
// The promise of convergence, checked at the end of a run, when every fault has ended long before
// or never ends. All nodes that run and whose paths are open see each other. Every record that was
// offered has arrived, or is held on purpose. No other node is shown as up.

#include <cstddef>
#include <memory>
#include <vector>

#include "ovid/base/time.hpp"
#include "verify/sim/checkers/checkers.hpp"
#include "verify/sim/host.hpp"
#include "verify/sim/network/network.hpp"

namespace ovid::sim {

/// Borrows the network and the checkers.
class ConvergenceChecker {
 public:
  ConvergenceChecker(const Network& network, Checkers& checkers)
      : network_(network), checkers_(checkers) {}

  /// Skips two nodes if their sessions may still end because of a fault that has ended (in a large
  /// grid, timeouts are long). If agents are restless, the last few records may be under way.
  void check(const std::vector<std::unique_ptr<Host>>& hosts, base::Time now, bool restless);

 private:
  void must_agree(const Host& host, base::NodeId peer, std::size_t under_way_max);

  const Network& network_;
  Checkers& checkers_;
};

}  // namespace ovid::sim
