#pragma once
// Looks for an order of operations that one store could have followed: the search of J. M. Wing and
// C. Gong, "Testing and Verifying Concurrent Objects" (1993), with the memory of where it has been
// and the late choices of G. Lowe, "Testing for linearizability" (2017, sections 4 and 5).
//
// The step that returns first is due: it has to be taken next, or after others that are of use.
// Where the order of steps cannot matter, only one order is tried:
//
// - a step that only looks is taken as soon as the value is right;
// - a write can always have happened just before another write that came after its invocation. From
//   then on it is covered: it may still be taken, but when it is due, it can also be left out;
// - of steps that do the same, the one that returned first is taken first;
// - a write that is not due, or a step that may be left out, is taken only if its value is looked
// at
//   at once. Otherwise it can wait.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "analysis/history/foresight.hpp"
#include "analysis/history/puzzle.hpp"
#include "analysis/history/ring.hpp"
#include "analysis/history/visited.hpp"

namespace ovid::history {

class Search {
 public:
  enum class Result : std::uint8_t { Order, NoOrder, Unfinished };

  /// The operations from which the puzzle was made outlive the search.
  explicit Search(Puzzle puzzle);
  Search(const Search&) = delete;
  Search& operator=(const Search&) = delete;

  /// Tries so many choices. Call again while it is unfinished, and not after that.
  Result run(std::uint64_t choices);
  /// What it takes of the memory, nearly.
  std::size_t bytes() const { return visited_.bytes(); }

 private:
  struct Choice {
    int step;
    int group = -1;            ///< of optional steps; -1: a step that has to be taken
    bool is_left_out = false;  ///< it is covered
  };
  struct Taken {
    Choice choice;
    int next;  ///< before it
  };
  struct Situation {
    State state;
    bool must_be_seen = false;
    int covered = 0;  ///< writes invoked before this rank are covered
  };
  /// On the present way.
  struct Place {
    Situation situation;
    std::size_t taken;  ///< how many steps before the one that led here
    std::size_t first_choice;
    std::size_t next_choice;
  };
  struct Ranked {
    int usefulness;  ///< the least is the best; below 0: needs no other choice
    int returned;
    Choice choice;
  };

  const Step& step(Choice choice) const;
  const Step& due() const;
  bool is_complete() const { return next_ == static_cast<int>(puzzle_.steps.size()); }
  int horizon() const;
  bool is_pending(int step) const;
  State after(const Step& step, State state);

  void take(Choice choice);
  void take_back();
  void take_back_to(std::size_t taken) {
    while (taken_.size() > taken) take_back();
  }
  void flip(int step);
  void count(const Step& step, int by);

  bool begin();
  bool follow(const Situation& from, Choice choice);
  bool enter(const Situation& situation, std::size_t taken);
  bool settle(const Situation& situation);
  bool is_of_use(int write) const;
  bool is_awaited(State state, int end) const;
  bool is_lost(State wanted, State state) const;
  bool is_dead_end(State from, State state) const;
  bool is_new(const Situation& situation);

  void add_choices(const Situation& situation);
  void note_wanted();
  void rank_step(Choice choice, const Situation& situation);
  bool is_worth_trying(const Step& step, bool is_optional, const Situation& situation, State made);
  bool is_free_visit(const Step& write, const Situation& situation) const;

  Puzzle puzzle_;
  bool has_appends_;
  Foresight foresight_;
  Ring left_;                      // steps that are not taken
  std::vector<bool> is_taken_;     // by step
  std::vector<std::size_t> used_;  // how many of each group of optional steps

  // Of the steps that are not taken, by state. Appending makes new states, which nobody looks at.
  std::vector<int> needed_;    // how many have to be taken and need it
  std::vector<int> denied_;    // how many need any other one
  std::vector<int> makers_;    // how many could set it
  std::vector<bool> is_wish_;  // whether an optional step needs it
  int needs_ = 0;              // the sums
  int denials_ = 0;
  int sets_ = 0;

  int next_ = 0;                      // by return: the first step that is not taken
  std::vector<std::uint64_t> early_;  // a bit for each slot: its step was taken before it was due
  std::vector<int> at_slot_;          // the last step that was
  std::vector<Taken> taken_;
  std::vector<Place> way_;
  std::vector<Choice> choices_;

  // For one call each.
  std::vector<std::uint64_t> place_;
  std::vector<Used> used_up_;
  std::vector<Ranked> ranked_;
  std::vector<int> tried_;   // by kind: the last round
  std::vector<int> wanted_;  // by state: the last round in which a step needed it
  std::vector<int> looks_;   // by state: how many steps only look at it, in that round
  bool is_change_wanted_ = false;
  bool is_denial_pending_ = false;
  int round_ = 0;

  Visited visited_;
};

}  // namespace ovid::history
