#pragma once

// Spells numbers as 0.5.0 did, so that a retry matches the call that an older box has recorded.

#include <string>
#include <string_view>

namespace ovid::entities {

/// Rounds each number with a fraction or an exponent to a double: 0.10000000000000001 becomes 0.1.
/// It accepts any bytes.
std::string with_rounded_numbers(std::string_view json);

}  // namespace ovid::entities
