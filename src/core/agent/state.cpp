#include "ovid/agent/state.hpp"

#include <array>

namespace ovid::agent {
namespace {

/// CRC-16/XMODEM, by leading byte.
constexpr auto kCrc16Table = [] {
  std::array<std::uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    unsigned crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
    table[byte] = static_cast<std::uint16_t>(crc);
  }
  return table;
}();

}  // namespace

std::uint16_t hash_slot(std::string_view key) {
  const std::size_t open = key.find('{');
  const std::size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1)
    key = key.substr(open + 1, close - open - 1);
  std::uint16_t crc = 0;
  for (const char each : key)
    crc = static_cast<std::uint16_t>(crc << 8 ^
                                     kCrc16Table[(crc >> 8) ^ static_cast<unsigned char>(each)]);
  return crc % kHashSlots;
}

}  // namespace ovid::agent
