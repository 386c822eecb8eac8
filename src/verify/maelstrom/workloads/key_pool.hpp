#pragma once

// The keys that a workload currently uses. Each is twice as popular as the one before, and is
// replaced after its last write.

#include <cstdint>
#include <utility>
#include <vector>

#include "verify/maelstrom/options.hpp"

namespace ovid::maelstrom {

class KeyPool {
 public:
  explicit KeyPool(const TestOptions& options) : writes_max_(options.writes_per_key_max) {
    for (; next_key_ < options.key_count; ++next_key_) keys_.emplace_back(next_key_, 0);
  }

  std::int64_t draw_key(sim::SeededRandom& random) { return draw(random).first; }
  /// Returns a random key and the next value to write to it, counting from 1.
  std::pair<std::int64_t, int> draw_write(sim::SeededRandom& random) {
    auto& key = draw(random);
    if (++key.second > writes_max_) key = {next_key_++, 1};
    return key;
  }

 private:
  std::pair<std::int64_t, int>& draw(sim::SeededRandom& random) {
    std::size_t rank = 0;
    while (random.chance(1, 2)) ++rank;
    return keys_[keys_.size() - 1 - rank % keys_.size()];
  }

  const int writes_max_;
  std::vector<std::pair<std::int64_t, int>> keys_;  // with their numbers of writes
  std::int64_t next_key_ = 0;
};

}  // namespace ovid::maelstrom
