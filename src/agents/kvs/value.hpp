#pragma once

// What a key holds. The numbers of ValueType and Clock are a stored format.

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "core/table/sequence.hpp"

namespace ovid::agents {

using table::Sequence;

enum class ValueType : std::uint8_t { String, Hash, List, Set, SortedSet, Stream };

/// As TYPE replies.
inline std::string_view type_name(ValueType type) {
  constexpr std::array<std::string_view, 6> kNames{"string", "hash", "list",
                                                   "set",    "zset", "stream"};
  return kNames.at(static_cast<std::size_t>(type));
}

/// Relative deadlines (EXPIRE) use elapsed time, and absolute ones (EXPIREAT) Unix time.
enum class Clock : std::uint8_t { Elapsed, Unix };

struct Deadline {
  Clock clock = Clock::Elapsed;
  std::int64_t ms = 0;  ///< the last millisecond in which the key exists

  bool operator==(const Deadline&) const = default;
};

inline std::int64_t saturated_sum(std::int64_t one, std::int64_t other) {
  using Limits = std::numeric_limits<std::int64_t>;
  std::int64_t sum = 0;
  return !__builtin_add_overflow(one, other, &sum) ? sum : one < 0 ? Limits::min() : Limits::max();
}

struct StoreTime {
  std::int64_t elapsed_ms = 0;
  std::int64_t unix_ms = 0;

  std::int64_t on(Clock clock) const { return clock == Clock::Unix ? unix_ms : elapsed_ms; }
  /// Negative once the deadline has passed.
  std::int64_t until(Deadline deadline) const {
    return saturated_sum(deadline.ms, -on(deadline.clock));
  }
};

/// A view, valid until the next change of the store. A collection has `sequence` or `packed`.
struct Value {
  ValueType type = ValueType::String;
  std::string_view string{};
  const Sequence* sequence = nullptr;
  std::optional<Deadline> deadline{};
  std::string_view packed{};  ///< see packed.hpp

  bool is_collection() const { return type != ValueType::String; }
  /// Returns a copy of a collection, in bounded time.
  Sequence elements() const;
  /// Returns what counts towards the capacity, which is the same for both forms of a collection.
  std::size_t bytes() const;
};

/// A value that survives changes. It shares large strings and collections with the store.
struct RetainedValue {
  ValueType type = ValueType::String;
  base::Bytes bytes{};  ///< holds a string or a packed collection
  Sequence sequence{};
  std::optional<Deadline> deadline{};

  Value view() const {
    if (type == ValueType::String) return {type, bytes.view(), nullptr, deadline};
    return {type, {}, bytes.size() == 0 ? &sequence : nullptr, deadline, bytes.view()};
  }
};

}  // namespace ovid::agents
