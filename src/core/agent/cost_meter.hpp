#pragma once

// A box ends a log entry early once its steps have taken long, so that a burst of slow requests
// stalls neither heartbeats nor other agents. It times most agents. One whose inputs are logged
// must instead estimate its own cost, because every replica has to end the entry at the same call.

#include "ovid/base/time.hpp"

namespace ovid::agent {

/// A second base class of the Effects of a box.
class CostMeter {
 public:
  virtual ~CostMeter() = default;
  /// Of the current step. It must be equal on all replicas and in every replay.
  virtual void report_cost(base::Duration cost) = 0;
};

}  // namespace ovid::agent
