#pragma once

// BLAKE2b (RFC 7693) without a key, and with a digest of 128 bits. Stored records depend on it.

#include <cstddef>
#include <string>
#include <string_view>

namespace ovid::entities {

inline constexpr std::size_t kDigestBytes = 16;

std::string blake2b_128(std::string_view bytes);

}  // namespace ovid::entities
