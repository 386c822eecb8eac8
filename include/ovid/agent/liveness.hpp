#pragma once
// Properties that must hold eventually, such as "all members have decided". An invariant checker
// (invariants.hpp) may also derive from Liveness.

#include <optional>
#include <string>

namespace ovid::agent {

class Liveness {
 public:
  virtual ~Liveness() = default;

  /// Describes what does not hold yet, or returns nullopt. Once the faults have healed and the
  /// workload has ended, the simulator asks every virtual second until the answer is nullopt, and
  /// fails the run if that takes more than 30 s. It does not ask in a run with a permanent fault.
  virtual std::optional<std::string> eventually() = 0;
  /// Names the properties for the simulator's summary; an empty string means that there are none.
  virtual std::string liveness_names() const { return "liveness"; }
};

}  // namespace ovid::agent
