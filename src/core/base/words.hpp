#pragma once
// Texts of words, from their beginning.

#include <cstddef>
#include <string_view>
#include <utility>

namespace ovid::base {

/// What is before the first separator, and what is behind it: nothing if there is none.
inline std::pair<std::string_view, std::string_view> halves_of(std::string_view text,
                                                               char separator) {
  const std::size_t at = text.find(separator);
  if (at == std::string_view::npos) return {text, {}};
  return {text.substr(0, at), text.substr(at + 1)};
}

/// "a b c" in two: "a", and "b c".
inline std::pair<std::string_view, std::string_view> first_word(std::string_view text) {
  return halves_of(text, ' ');
}

}  // namespace ovid::base
