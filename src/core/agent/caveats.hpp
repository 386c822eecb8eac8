#pragma once

// Lets the checks of a simulated run qualify a pass.

#include <set>

#include "core/base/finding.hpp"

namespace ovid::agent {

/// A second base class of Promises.
struct Caveats {
  virtual ~Caveats() = default;

  /// Read after finish(). The summary counts the runs that have each warning.
  std::set<base::Finding> warnings;
};

}  // namespace ovid::agent
