#pragma once

// The levels (core/agent/level.hpp) at which this program can take part in a grid. It reads what
// was stored at any earlier one.

#include <string>
#include <string_view>
#include <tuple>

#include "core/agent/level.hpp"
#include "core/base/cannot_start.hpp"

namespace ovid::cluster {

using agent::kFirstLevel;
using agent::Level;

/// What a box or an operator command announces. Level 1 programs announce nothing.
struct Levels {
  Level min = kFirstLevel;
  Level max = kFirstLevel;

  static auto fields(auto& self) { return std::tie(self.min, self.max); }
  bool operator==(const Levels&) const = default;
};

/// Of this program. docs/internals/levels.md says how to add one.
extern const Levels kLevels;

/// This program must not touch some data, or take part in a grid.
struct ProgramTooOld : base::CannotStart {
  using CannotStart::CannotStart;
};

/// Why this program cannot work with `other`, such as "box b"; empty if they share a level.
std::string incompatibility(std::string_view other, Levels levels);

/// Throws ProgramTooOld if `what`, such as "the grid", is at a level above the supported ones.
void require_level(std::string_view what, Level level, Levels supported = kLevels);

}  // namespace ovid::cluster
