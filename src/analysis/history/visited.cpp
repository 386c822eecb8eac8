#include "analysis/history/visited.hpp"

#include <algorithm>
#include <utility>

namespace ovid::history {
namespace {

constexpr std::size_t kHead = 2;  // words before those of the place
/// Of one row, the latest visits. To forget one only takes time.
constexpr std::size_t kLooksMax = 200;

constexpr std::uint64_t word_of(const Used& used) {
  return std::uint64_t{used.kind} << 32 | used.count;
}

}  // namespace

bool Visited::add(std::span<const std::uint64_t> place, std::span<const Used> used) {
  std::uint64_t* row = &row_of(place.data());
  std::size_t looked_at = 0;
  for (std::uint64_t number = *row; number != 0 && looked_at < kLooksMax;
       number = *visit(number), ++looked_at) {
    const std::uint64_t* other = visit(number);
    if (std::equal(place.begin(), place.end(), other + kHead) && is_as_good(other, used))
      return false;
  }
  const std::size_t size = kHead + words_ + used.size();
  if (size > kChunkWords) return true;  // is not remembered, which only takes time
  if (++count_ > rows_.size()) {
    grow();
    row = &row_of(place.data());
  }
  if (next_ % kChunkWords + size > kChunkWords || next_ == chunks_.size() * kChunkWords) {
    next_ = chunks_.size() * kChunkWords;
    chunks_.push_back(std::make_unique_for_overwrite<std::uint64_t[]>(kChunkWords));
  }
  std::uint64_t* written = visit(next_);
  *written++ = std::exchange(*row, next_);
  *written++ = used.size();
  written = std::copy(place.begin(), place.end(), written);
  std::transform(used.begin(), used.end(), written, word_of);
  next_ += size;
  return true;
}

std::size_t Visited::bytes() const {
  constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
  // Rows are copied when they grow.
  return (chunks_.size() * kChunkWords + 2 * rows_.size()) * kWordBytes;
}

std::uint64_t& Visited::row_of(const std::uint64_t* place) {
  constexpr std::uint64_t kPrime = 0x9e3779b97f4a7c15;
  std::uint64_t hash = 0;
  for (std::size_t i = 0; i < words_; ++i) {
    hash = (hash ^ place[i]) * kPrime;
    hash ^= hash >> 32;
  }
  return rows_[hash % rows_.size()];
}

/// Whether the visit has used no more, of every kind.
bool Visited::is_as_good(const std::uint64_t* visit, std::span<const Used> used) const {
  const std::uint64_t* other = visit + kHead + words_;
  const std::uint64_t* const end = other + visit[1];
  for (const Used& each : used) {
    if (other == end || *other >> 32 < each.kind) break;
    if (*other >> 32 == each.kind && *other++ > word_of(each)) return false;
  }
  return other == end;
}

void Visited::grow() {
  std::vector<std::uint64_t> old(2 * rows_.size());
  old.swap(rows_);
  for (std::uint64_t number : old)
    while (number != 0) {
      std::uint64_t* const each = visit(number);
      std::uint64_t& row = row_of(each + kHead);
      const std::uint64_t next = std::exchange(*each, row);
      row = std::exchange(number, next);
    }
}

}  // namespace ovid::history
