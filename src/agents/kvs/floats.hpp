#pragma once

// Floating-point numbers as Redis commands read and write them, whatever the process's locale.

#include <optional>
#include <string>
#include <string_view>

namespace ovid::resp {

/// As strtod, but refuses NaN and trailing characters. For the bounds of a range of scores.
std::optional<double> parse_lenient_double(std::string_view text);
/// These also refuse an empty text, leading blanks, overflow and underflow to zero.
std::optional<double> parse_double(std::string_view text);
std::optional<long double> parse_long_double(std::string_view text);

/// With 17 significant digits.
std::string format_double(double number);
/// With up to 17 decimals and no exponent.
std::string format_long_double(long double number);

}  // namespace ovid::resp
