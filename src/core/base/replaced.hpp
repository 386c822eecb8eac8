#pragma once
// Replaces substrings.

#include <cstddef>
#include <string>
#include <string_view>

namespace ovid::base {

/// Replaces every occurrence of `part`, which must not be empty.
inline std::string replaced(std::string_view text, std::string_view part,
                            std::string_view replacement) {
  std::string changed;
  for (std::size_t at = text.find(part); at != std::string_view::npos; at = text.find(part)) {
    changed.append(text.substr(0, at)).append(replacement);
    text.remove_prefix(at + part.size());
  }
  return changed.append(text);
}

}  // namespace ovid::base
