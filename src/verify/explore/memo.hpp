#pragma once

// The memoization table of the exhaustive search, which looks up several short keys for each
// transition. It uses open addressing.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "verify/explore/model.hpp"

namespace ovid::explore {

/// Maps keys of a fixed number of words to numbers.
class Memo {
 public:
  explicit Memo(std::size_t key_words) : width_(key_words + 1), words_(slots_ * width_, kNone) {}

  /// Returns the key's value. That is kNone for a new key, and the caller must assign it before the
  /// next lookup. An array is a faster key than a vector, because its length is a constant.
  std::uint32_t& operator[](const auto& key) {
    std::uint32_t* const slot = find(key);
    return *slot != kNone ? *slot : add(key);
  }

  /// Returns how many bytes the table allocates at once if this many keys are added.
  std::size_t growth_bytes(std::size_t keys) const {
    return size_ + keys > slots_ / 2 ? 2 * words_.size() * sizeof(std::uint32_t) : 0;
  }

 private:
  std::uint32_t* find(const auto& key) {
    std::uint64_t hash = 0;
    for (const std::uint32_t word : key) hash = (hash + word) * 0x9e3779b97f4a7c15;
    for (hash >>= 32;; ++hash) {
      std::uint32_t* const slot = &words_[(hash & (slots_ - 1)) * (key.size() + 1)];
      std::uint32_t difference = 0;
      for (std::size_t i = 0; i < key.size(); ++i) difference |= slot[i + 1] ^ key[i];
      if (difference == 0 || *slot == kNone) return slot;
    }
  }

  std::uint32_t& add(std::span<const std::uint32_t> key) {
    if (++size_ > slots_ / 2) {
      slots_ *= 2;
      const auto old = std::exchange(words_, std::vector<std::uint32_t>(slots_ * width_, kNone));
      for (std::size_t at = 0; at < old.size(); at += width_)
        if (old[at] != kNone)
          std::copy_n(&old[at], width_, find(std::span(&old[at + 1], key.size())));
    }
    std::uint32_t* const slot = find(key);
    std::ranges::copy(key, slot + 1);
    return *slot;
  }

  const std::size_t width_;  // A slot holds a value, followed by its key.
  std::size_t slots_ = 256;
  std::size_t size_ = 0;
  std::vector<std::uint32_t> words_;
};

}  // namespace ovid::explore
