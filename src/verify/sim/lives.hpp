#pragma once
// Starts and kills the nodes' processes, and tells the checkers.

#include <cstdint>
#include <functional>
#include <set>
#include <utility>

#include "ovid/base/time.hpp"
#include "verify/sim/checkers/checkers.hpp"
#include "verify/sim/checkers/limits.hpp"
#include "verify/sim/checkers/liveness_checker.hpp"
#include "verify/sim/control.hpp"
#include "verify/sim/host.hpp"

namespace ovid::sim {

/// Owned by the world, whose parts it borrows.
class Lives {
 public:
  /// If `crashes_until` is 0, a node that ends by itself stays away; otherwise it is started again
  /// soon.
  Lives(const Limits& limits, base::Duration crashes_until, Agenda& agenda, SeededRandom& random,
        Checkers& checkers, LivenessChecker& liveness)
      : limits_(limits),
        crashes_until_(crashes_until),
        agenda_(agenda),
        random_(random),
        checkers_(checkers),
        liveness_(liveness) {}

  /// Precondition: the node has no process.
  void start(Host& host);
  void kill(Host& host);
  /// Restricts wipes to the nodes that `permit` accepts at that moment; empty: no restriction.
  void restrict_wipes(std::function<bool(base::NodeId)> permit) {
    permit_wipe_ = std::move(permit);
  }
  /// Empties the disk of a node without a process. False if that is not permitted.
  bool wipe(Host& host);
  void restrict_losses(const PermitLoss& permit) { permit_loss_ = permit; }
  /// The disk of a node without a process loses data, if that is permitted. When the node refuses
  /// to run on it, it gets an empty one, as the manual advises.
  bool lose(Host& host, const DiskLoss& loss);
  /// The process has just ended without being killed.
  void ended_by_itself(Host& host);
  /// Handles the agenda's Again.
  void start_again(Host& host, std::uint64_t after_life);

 private:
  const Limits& limits_;
  const base::Duration crashes_until_;
  Agenda& agenda_;
  SeededRandom& random_;
  Checkers& checkers_;
  LivenessChecker& liveness_;
  std::function<bool(base::NodeId)> permit_wipe_;
  PermitLoss permit_loss_;
  std::set<base::NodeId> damaged_;  // by lose()
};

}  // namespace ovid::sim
