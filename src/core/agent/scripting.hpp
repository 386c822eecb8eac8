#pragma once

// Every replica executes a logged script, but a program may lack the interpreter. So the layout of
// a grid, and never the program, says whether a store runs scripts.

#include "core/base/cannot_start.hpp"

namespace ovid::agent {

/// A second base class for an agent that can run scripts. It does, unless it is told otherwise.
class Scripting {
 public:
  virtual ~Scripting() = default;
  /// Called before Start, on all replicas alike.
  virtual void refuse_scripts() = 0;
};

/// This process would have to run scripts, and cannot. Other replicas would not share the failure,
/// so it ends the process instead of a step.
struct ScriptsUnavailable : base::CannotStart {
  using CannotStart::CannotStart;
};

}  // namespace ovid::agent
