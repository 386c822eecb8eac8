#pragma once

// The world as simulated clients and operators see it. The code under test never gets it.

#include "ovid/base/time.hpp"
#include "sim/faults/action.hpp"

namespace ovid::sim {

class Control {
 public:
  virtual ~Control() = default;
  /// The true time, which no node's clock shows.
  virtual base::Time now() const = 0;
  /// Whether the workload has ended. From then on, clients make only their final requests.
  virtual bool idle() = 0;
  /// Begins an unscheduled action after the current turn. Its `at` is ignored.
  virtual void inject(Action action) = 0;
  /// A long task that the run waits for has advanced, so the wait begins anew.
  virtual void note_progress() {}
};

}  // namespace ovid::sim
