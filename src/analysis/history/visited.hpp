#pragma once
// Where a search has been. A place is a row of words, and behind it what has been used up to get
// there: pairs of a kind and how many of it, by kind. Whoever comes to the same place and has used
// the same or more can do no better.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace ovid::history {

struct Used {
  std::uint32_t kind;
  std::uint32_t count;
};

class Visited {
 public:
  /// Every place has `words` words.
  explicit Visited(std::size_t words) : words_(words), rows_(kRowsMin), chunks_(1) {}

  /// False if a visit before this one was as good; else the visit is remembered.
  bool add(std::span<const std::uint64_t> place, std::span<const Used> used);
  std::size_t bytes() const;

 private:
  static constexpr std::size_t kRowsMin = 1024;
  static constexpr std::size_t kChunkWords = std::size_t{1} << 16;

  /// A visit: the number of the one before it in its row, how many kinds are used, the words of the
  /// place, and what is used.
  std::uint64_t* visit(std::uint64_t number) const {
    return &chunks_[number / kChunkWords][number % kChunkWords];
  }
  std::uint64_t& row_of(const std::uint64_t* place);
  bool is_as_good(const std::uint64_t* visit, std::span<const Used> used) const;
  void grow();

  const std::size_t words_;
  std::vector<std::uint64_t> rows_;  // the last visit of each, by hash; 0: none
  std::vector<std::unique_ptr<std::uint64_t[]>> chunks_;
  std::uint64_t next_ = kChunkWords;  // where the next visit is written; there is no chunk 0
  std::size_t count_ = 0;
};

}  // namespace ovid::history
