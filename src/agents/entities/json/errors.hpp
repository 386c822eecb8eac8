#pragma once

// Tells a client why its text is not JSON. It parses the text again, so call it after a failure.

#include <cstddef>
#include <string>
#include <string_view>

namespace ovid::entities {

/// Returns the offset of the first byte that belongs to no UTF-8 character, or else npos.
std::size_t invalid_utf8_in(std::string_view text);

/// Returns the offset of the next escape sequence that is half of a surrogate pair, or else npos.
/// `from` must not be inside an escape sequence or a pair.
std::size_t lone_surrogate_in(std::string_view json, std::size_t from = 0);

/// Returns the first error with its place and with what was expected, or an empty string if the
/// text is JSON. It accepts any bytes, and quotes only a few of them.
std::string json_error_in(std::string_view text);

}  // namespace ovid::entities
