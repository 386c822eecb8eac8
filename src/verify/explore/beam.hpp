#pragma once

// Beam search: a breadth-first search that expands only some states of each depth reaches the end
// of a long story early. The search repeats with ever wider beams, until one drops no state.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "verify/explore/state_set.hpp"

namespace ovid::explore {

/// One pass of a search owns it. Half of the states that it keeps have had the fewest races, since
/// a call that comes too early is often refused. The other half is a sample of the rest.
class Beam {
 public:
  explicit Beam(std::size_t width) : width_(width) {}

  /// Adds a new successor of the current state. A race is a step that overtakes pending work, or
  /// that lets time pass.
  void add(StateSet::Position position, std::uint64_t hash, bool is_race);
  /// Notes that the current state also leads to a known one, perhaps with fewer races.
  void reach_again(StateSet::Position position, bool is_race);
  /// Moves on to the next state to expand, if there is one. Positions only grow.
  std::optional<StateSet::Position> next();

  std::size_t width() const { return width_; }
  bool has_dropped() const { return !dropped_.empty(); }
  bool has_dropped(StateSet::Position position) const;

 private:
  struct Entry {
    StateSet::Position position = 0;
    std::uint32_t hash = 0;
    std::uint32_t races = 0;
  };

  void narrow();

  std::size_t width_;
  std::vector<Entry> level_ = std::vector<Entry>(1);  // the current depth
  std::size_t current_ = 0;                           // in level_
  std::vector<Entry> successors_;                     // sorted by position
  std::vector<StateSet::Position> dropped_;           // sorted
};

}  // namespace ovid::explore
