#include "agents/kvs/sha1.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <fmt/format.h>

namespace ovid::agents {
namespace {

constexpr std::size_t kSha1BlockBytes = 64;
using Sha1State = std::array<std::uint32_t, 5>;

void add_sha1_block(Sha1State& state, const char* block) {
  std::array<std::uint32_t, 16> words{};  // the last 16 of the message schedule
  for (std::size_t i = 0; i < kSha1BlockBytes; ++i)
    words[i / 4] = (words[i / 4] << 8) | static_cast<unsigned char>(block[i]);
  auto [a, b, c, d, e] = state;
#pragma GCC unroll 80
  for (std::size_t i = 0; i < 80; ++i) {
    std::uint32_t& word = words[i % 16];
    if (i >= 16)
      word = std::rotl(words[(i - 3) % 16] ^ words[(i - 8) % 16] ^ words[(i - 14) % 16] ^ word, 1);
    const std::uint32_t mixed = i < 20   ? ((b & c) | (~b & d)) + 0x5a827999U
                                : i < 40 ? (b ^ c ^ d) + 0x6ed9eba1U
                                : i < 60 ? ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdcU
                                         : (b ^ c ^ d) + 0xca62c1d6U;
    const std::uint32_t next = std::rotl(a, 5) + mixed + e + word;
    e = d;
    d = c;
    c = std::rotl(b, 30);
    b = a;
    a = next;
  }
  state = {state[0] + a, state[1] + b, state[2] + c, state[3] + d, state[4] + e};
}

}  // namespace

std::string sha1_hex(std::string_view bytes) {
  Sha1State state{0x67452301U, 0xefcdab89U, 0x98badcfeU, 0x10325476U, 0xc3d2e1f0U};
  const std::uint64_t bits = std::uint64_t{bytes.size()} * 8;
  for (; bytes.size() >= kSha1BlockBytes; bytes.remove_prefix(kSha1BlockBytes))
    add_sha1_block(state, bytes.data());
  std::array<char, 2 * kSha1BlockBytes> tail{};
  tail[bytes.copy(tail.data(), bytes.size())] = '\x80';
  const std::size_t end =
      bytes.size() + sizeof bits < kSha1BlockBytes ? kSha1BlockBytes : tail.size();
  for (std::size_t i = 0; i < sizeof bits; ++i)
    tail[end - 1 - i] = static_cast<char>(bits >> (8 * i));
  for (std::size_t at = 0; at < end; at += kSha1BlockBytes) add_sha1_block(state, &tail[at]);
  return fmt::format("{:08x}{:08x}{:08x}{:08x}{:08x}", state[0], state[1], state[2], state[3],
                     state[4]);
}

}  // namespace ovid::agents
