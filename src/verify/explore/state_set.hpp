#pragma once

// The states that a breadth-first search has reached, in that order, each with its parent. States
// are stored whole, so no hash collision can hide one.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "verify/explore/rules.hpp"

namespace ovid::explore {

/// Writes a compact encoding of the state at `begin`, and returns its end. Two states of one model
/// have the same encoding exactly if they are equivalent. The buffer grows as needed, and never
/// shrinks.
std::size_t encode(const State& state, std::string& buffer, std::size_t begin);
/// Reverses encode(). The vectors of agents, links and callers must already have the model's sizes.
void decode(std::string_view bytes, State& state);

class StateSet {
 public:
  /// Later states have higher positions; the first has 0.
  using Position = std::uint64_t;
  /// A state's index in the hash table. It is below slots(), and valid until the next insertion.
  using Slot = std::uint64_t;

  std::uint64_t size() const { return size_; }
  /// Hashes a state, and prefetches the slot that insert() will read.
  std::uint64_t hash(std::string_view state) const;
  /// Adds the state, or returns the position of one that the set already has in its place.
  std::optional<Position> insert(std::string_view state, std::uint64_t hash, Position parent);
  /// If this is on, a state also stands for those that differ from it only in having fewer calls,
  /// timers or jumps left. They can reach nothing that it cannot.
  void subsume_smaller_bounds(bool on);
  /// Returns how many bytes the next few insertions may allocate at once.
  std::size_t growth_bytes() const;

  std::size_t slots() const { return slots_.size(); }
  std::optional<Slot> find(std::string_view state) const;
  Position position_in(Slot slot) const;

  std::string_view at(Position position) const;
  Position parent(Position position) const;
  /// Returns the position of the next state, which must exist.
  Position next(Position position) const;
  Position last() const { return last_; }

 private:
  /// Returns the slot that holds the state, or else the free one that it would take.
  Slot probe(std::string_view state, std::uint64_t hash) const;
  bool stands_for(std::string_view stored, std::string_view state) const;
  void rehash(std::size_t count);
  const char* address(Position position) const;

  std::vector<std::string> chunks_;  // records: parent, size, state
  std::vector<std::uint64_t> slots_ = std::vector<std::uint64_t>(1024);  // hash bits, position + 1
  std::uint64_t size_ = 0;
  Position last_ = 0;
  int subsumed_bounds_ = 0;  // so many numbers at the front of a state
};

}  // namespace ovid::explore
