#include "agents/kvs/lua/bit.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <functional>

namespace ovid::lua {
namespace {

/// The addition rounds to an integer, and leaves that in the low bits.
std::uint32_t word_at(lua_State* state, int index) {
  return static_cast<std::uint32_t>(
      std::bit_cast<std::uint64_t>(luaL_checknumber(state, index) + 0x1.8p52));
}

int return_word(lua_State* state, std::uint32_t word) {
  lua_pushnumber(state, static_cast<std::int32_t>(word));
  return 1;
}

template <typename Operation>
int fold_words(lua_State* state) {
  std::uint32_t result = word_at(state, 1);
  for (int i = lua_gettop(state); i > 1; --i) result = Operation()(result, word_at(state, i));
  return return_word(state, result);
}

enum class Shift : std::uint8_t { Left, Right, Arithmetic, RotateLeft, RotateRight };

template <Shift kShift>
int shift_word(lua_State* state) {
  const std::uint32_t word = word_at(state, 1);
  const auto by = static_cast<int>(word_at(state, 2) % 32);
  const std::array results{word << by, word >> by,
                           static_cast<std::uint32_t>(static_cast<std::int32_t>(word) >> by),
                           std::rotl(word, by), std::rotr(word, by)};
  return return_word(state, results[static_cast<std::size_t>(kShift)]);
}

int word_to_hex(lua_State* state) {
  std::uint32_t word = word_at(state, 1);
  const std::int64_t width =
      lua_isnone(state, 2) ? 8 : static_cast<std::int32_t>(word_at(state, 2));
  std::array<char, 8> text{};
  const std::size_t size = std::min(text.size(), static_cast<std::size_t>(std::abs(width)));
  for (std::size_t i = size; i-- > 0; word /= 16)
    text[i] = (width < 0 ? "0123456789ABCDEF" : "0123456789abcdef")[word % 16];
  lua_pushlstring(state, text.data(), size);
  return 1;
}

constexpr luaL_Reg kBitFunctions[] = {
    {"tobit", [](lua_State* state) { return return_word(state, word_at(state, 1)); }},
    {"bnot", [](lua_State* state) { return return_word(state, ~word_at(state, 1)); }},
    {"band", fold_words<std::bit_and<>>},
    {"bor", fold_words<std::bit_or<>>},
    {"bxor", fold_words<std::bit_xor<>>},
    {"lshift", shift_word<Shift::Left>},
    {"rshift", shift_word<Shift::Right>},
    {"arshift", shift_word<Shift::Arithmetic>},
    {"rol", shift_word<Shift::RotateLeft>},
    {"ror", shift_word<Shift::RotateRight>},
    {"bswap",
     [](lua_State* state) { return return_word(state, __builtin_bswap32(word_at(state, 1))); }},
    {"tohex", word_to_hex},
    {nullptr, nullptr},
};

}  // namespace

void open_bit(lua_State* state) {
  luaL_register(state, "bit", kBitFunctions);
}

}  // namespace ovid::lua
