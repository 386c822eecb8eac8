#pragma once

// Changes the case of ASCII letters, whatever the locale.

#include <string>
#include <string_view>

namespace ovid::base {

inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& each : lower)
    if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
  return lower;
}

inline std::string upper_case(std::string_view text) {
  std::string upper(text);
  for (char& each : upper)
    if (each >= 'a' && each <= 'z') each = static_cast<char>(each - 'a' + 'A');
  return upper;
}

}  // namespace ovid::base
