#pragma once
// What the steps of a puzzle say about later ones, whatever the order: the search
// (history/search.hpp) need not try what they rule out. Times are ranks.

#include <cstddef>
#include <vector>

#include "analysis/history/puzzle.hpp"

namespace ovid::history {

class Foresight {
 public:
  /// What can be made of one value.
  struct Uses {
    std::vector<int> needs;           ///< steps that have to be taken and need it, by return
    std::vector<int> wanted;          ///< when they were invoked, sorted
    std::vector<int> made;            ///< when steps that have to be taken and set it were invoked
    std::vector<std::size_t> groups;  ///< of optional steps that set it
  };

  explicit Foresight(const Puzzle& puzzle);

  /// For a state of which some step of the puzzle speaks.
  const Uses& uses_of(State state) const { return uses_[static_cast<std::size_t>(state)]; }
  /// Whether a step is invoked in [from, to) that needs the value, or any value but one.
  bool is_wanted(State state, int from, int to) const;
  bool is_denied(int from, int to) const;
  /// When a value has been replaced at the latest, if it is there at `time`.
  int replaced_after(int time) const;
  /// The same for the value that a step sets.
  int end_of(int step) const { return ends_[static_cast<std::size_t>(step)]; }

 private:
  std::vector<Uses> uses_;     // by state
  std::vector<int> denials_;   // when steps that need any other value were invoked
  std::vector<int> invoked_;   // by step
  std::vector<int> replaced_;  // by step: the first return of those from here on that set a value
  std::vector<int> ends_;      // by step
};

}  // namespace ovid::history
