#pragma once
// The values that a key can have, as small numbers. Values that no client has seen are all one,
// because nobody could tell them apart; that makes the search small.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "analysis/history/operation.hpp"

namespace ovid::history {

using State = std::int32_t;

/// Whatever came before: it could be each of the others. Only with appends; there are too many
/// then.
inline constexpr State kAny = 0;
/// A value that no client has seen.
inline constexpr State kUnseen = 1;

class States {
 public:
  /// `seen`: every value that a client was told or has compared with. With appends, a value matters
  /// also while it is the beginning of one that was seen, and no value is an empty text.
  States(const std::vector<Value>& seen, bool has_appends);

  bool has_appends() const { return has_appends_; }
  State of(const Value& value);
  State appended(State state, std::string_view text);
  /// All that there are so far.
  std::size_t count() const { return beginnings_.size(); }

 private:
  /// What the texts in [first, last) have in common: their first `size` bytes.
  struct Beginning {
    std::size_t first = 0;
    std::size_t last = 0;
    std::size_t size = 0;
    auto operator<=>(const Beginning&) const = default;
  };
  std::string text_of(const Value& value) const;
  State extended(Beginning beginning, std::string_view text);

  const bool has_appends_;
  std::vector<std::string> seen_;      // sorted, each once
  std::vector<Beginning> beginnings_;  // by state
  std::map<Beginning, State> numbers_;
};

}  // namespace ovid::history
