#pragma once

// The levels (core/agent/level.hpp) at which this program can take part in a grid. It reads what
// was stored at any earlier one.

#include <string>
#include <string_view>
#include <tuple>

#include "core/agent/level.hpp"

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

inline constexpr Levels kLevels{2, 2};

/// Why this program cannot work with `other`, such as "box b"; empty if they share a level.
std::string incompatibility(std::string_view other, Levels levels);

/// Throws std::runtime_error if `what`, such as "the grid", is at a level above kLevels.
void require_level(std::string_view what, Level level);

}  // namespace ovid::cluster
