#pragma once

// Compares the numbers of JSON by their digits, because a double would round them.

#include <compare>
#include <string>
#include <string_view>

#include "core/agent/level.hpp"

namespace ovid::entities {

/// Both texts must be numbers of JSON.
std::strong_ordering compare_numbers(std::string_view left, std::string_view right);

/// Rewrites each number with a fraction or an exponent as a gateway of 0.5.0 did, unless that would
/// change its value: 1.50 becomes 1.5, and 1e2 becomes 100.0. It accepts any bytes.
std::string with_canonical_numbers(std::string_view json);
/// Rounds each such number to a double, as 0.5.0 did: 0.10000000000000001 becomes 0.1. A retry then
/// matches the call that an older box has recorded. It accepts any bytes.
std::string with_rounded_numbers(std::string_view json);

}  // namespace ovid::entities
