#pragma once
// Unsigned integers to and from little-endian bytes, on any host.

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstring>

namespace ovid::base {

/// Writes sizeof(T) bytes at `to`.
template <std::unsigned_integral T>
void put(char* to, T value) {
  if constexpr (std::endian::native == std::endian::little) {
    std::memcpy(to, &value, sizeof(T));
  } else {
    for (std::size_t i = 0; i < sizeof(T); ++i)
      to[i] = static_cast<char>(static_cast<unsigned char>(value >> (8 * i)));
  }
}

/// Reads sizeof(T) bytes from `from`.
template <std::unsigned_integral T>
T get(const char* from) {
  T value = 0;
  if constexpr (std::endian::native == std::endian::little) {
    std::memcpy(&value, from, sizeof(T));
  } else {
    for (std::size_t i = 0; i < sizeof(T); ++i)
      value =
          static_cast<T>(value | static_cast<T>(static_cast<unsigned char>(from[i])) << (8 * i));
  }
  return value;
}

}  // namespace ovid::base
