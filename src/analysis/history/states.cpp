#include "analysis/history/states.hpp"

#include <algorithm>

namespace ovid::history {

States::States(const std::vector<Value>& seen, bool has_appends)
    : has_appends_(has_appends), beginnings_(kUnseen + 1) {
  for (const Value& value : seen) seen_.push_back(text_of(value));
  std::sort(seen_.begin(), seen_.end());
  seen_.erase(std::unique(seen_.begin(), seen_.end()), seen_.end());
}

/// Without appends, a value that is the beginning of another one is of no interest: the byte at its
/// end keeps them apart.
std::string States::text_of(const Value& value) const {
  if (has_appends_) return value.value_or("");
  return value ? *value + '\0' : "\1";
}

State States::of(const Value& value) {
  return extended({0, seen_.size(), 0}, text_of(value));
}

State States::appended(State state, std::string_view text) {
  if (state == kAny || state == kUnseen) return state;
  return extended(beginnings_[static_cast<std::size_t>(state)], text);
}

State States::extended(Beginning beginning, std::string_view text) {
  const auto at = [this](std::size_t i) { return seen_.begin() + static_cast<std::ptrdiff_t>(i); };
  const auto compared = [&](const std::string& seen) {
    return seen.compare(beginning.size, text.size(), text);
  };
  const auto first = std::partition_point(at(beginning.first), at(beginning.last),
                                          [&](const auto& seen) { return compared(seen) < 0; });
  const auto last = std::partition_point(first, at(beginning.last),
                                         [&](const auto& seen) { return compared(seen) == 0; });
  if (first == last) return kUnseen;
  const Beginning longer{static_cast<std::size_t>(first - at(0)),
                         static_cast<std::size_t>(last - at(0)), beginning.size + text.size()};
  const auto [found, is_new] = numbers_.emplace(longer, static_cast<State>(beginnings_.size()));
  if (is_new) beginnings_.push_back(longer);
  return found->second;
}

}  // namespace ovid::history
