#include "agents/entities/blake2b.hpp"

#include <array>
#include <bit>
#include <cstdint>

#include "core/base/little_endian.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kBlakeBlockBytes = 128;
using BlakeState = std::array<std::uint64_t, 8>;

constexpr BlakeState kBlakeIv{0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                              0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
                              0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};
/// Each hexadecimal digit selects a word of the block. A round uses them from left to right.
constexpr std::array<std::uint64_t, 10> kBlakeSigma{
    0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194, 0x7931dcbe265a40f8,
    0x905724afe1bc683d, 0x2c6a0b834d75fe19, 0xc51fed4a0763928b, 0xdb7ec13950f4862a,
    0x6fe9b308c2d714a5, 0xa2847615fb9e3cd0};

/// This is the function F of section 3.2. `offset` counts the bytes up to the end of this block.
void add_blake_block(BlakeState& state, const char* block, std::uint64_t offset, bool is_last) {
  std::array<std::uint64_t, 16> v{};
  for (std::size_t i = 0; i < state.size(); ++i) {
    v[i] = state[i];
    v[i + 8] = kBlakeIv[i];
  }
  v[12] ^= offset;
  if (is_last) v[14] = ~v[14];
#pragma GCC unroll 12
  for (std::size_t round = 0; round < 12; ++round) {
#pragma GCC unroll 16
    for (std::size_t i = 0; i < 16; ++i) {
      // Two passes make up the function G, which mixes four columns and then four diagonals.
      const std::size_t column = i / 2 % 4;
      const std::size_t slant = i / 8;
      std::uint64_t& a = v[column];
      std::uint64_t& b = v[4 + (column + slant) % 4];
      std::uint64_t& c = v[8 + (column + 2 * slant) % 4];
      std::uint64_t& d = v[12 + (column + 3 * slant) % 4];
      const std::uint64_t word = kBlakeSigma[round % 10] >> (60 - 4 * i) & 15;
      a += b + base::get<std::uint64_t>(block + 8 * word);
      d = std::rotr(d ^ a, i % 2 == 0 ? 32 : 16);
      c += d;
      b = std::rotr(b ^ c, i % 2 == 0 ? 24 : 63);
    }
  }
  for (std::size_t i = 0; i < state.size(); ++i) state[i] ^= v[i] ^ v[i + 8];
}

}  // namespace

std::string blake2b_128(std::string_view bytes) {
  BlakeState state = kBlakeIv;
  state[0] ^= 0x01010000 | kDigestBytes;
  std::size_t done = 0;
  for (; bytes.size() - done > kBlakeBlockBytes; done += kBlakeBlockBytes)
    add_blake_block(state, &bytes[done], done + kBlakeBlockBytes, false);
  std::array<char, kBlakeBlockBytes> last{};
  bytes.copy(last.data(), last.size(), done);
  add_blake_block(state, last.data(), bytes.size(), true);
  std::string digest(kDigestBytes, '\0');
  base::put(digest.data(), state[0]);
  base::put(digest.data() + sizeof(std::uint64_t), state[1]);
  return digest;
}

}  // namespace ovid::entities
