#include "agents/kvs/lua/cmsgpack.hpp"

#include <algorithm>
#include <bit>
#include <climits>
#include <cmath>

#include "agents/kvs/lua/internals.hpp"
#include "agents/kvs/lua/libraries.hpp"
#include "agents/kvs/lua/meter.hpp"
#include "agents/kvs/lua/struct.hpp"

// Lua's errors use longjmp, so no function here has a local variable with a destructor.

namespace ovid::lua {
namespace {

constexpr int kPackDepthMax = 16;  ///< a deeper table becomes nil
constexpr int kUnpackDepthMax = 1000;
constexpr std::size_t kPackedValueWork = 40;

/// First bytes. A `Fix` holds a small size itself. After the others come those of twice the width.
enum PackTag : std::uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kPackedNil = 0xc0,
  kPackedFalse = 0xc2,
  kPackedTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUnsigned8 = 0xcc,
  kSigned8 = 0xd0,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kFixNegative = 0xe0
};

/// In the narrowest form from `tag`, which has `width` bytes, on.
void pack_tagged(lua_State* state, unsigned tag, std::size_t width, std::uint64_t value) {
  const std::uint64_t significant = tag == kSigned8 ? ~value << 1 : value;
  for (; width < 8 && significant >> (8 * width) != 0; width *= 2) ++tag;
  append_integer(state, tag, 1);
  append_integer(state, value, width);
}

void pack_number(lua_State* state, double number) {
  if (number >= -0x1p63 && number < 0x1p63 && number == std::trunc(number)) {
    const auto bits = static_cast<std::uint64_t>(static_cast<std::int64_t>(number));
    if (number >= -32 && number < 128) return append_integer(state, bits, 1);
    return pack_tagged(state, number < 0 ? kSigned8 : kUnsigned8, 1, bits);
  }
  if (const auto narrow = static_cast<float>(number); static_cast<double>(narrow) == number)
    return pack_tagged(state, kFloat32, 4, std::bit_cast<std::uint32_t>(narrow));
  pack_tagged(state, kFloat64, 8, std::bit_cast<std::uint64_t>(number));
}

void pack_value(lua_State* state, int index, int depth);

void pack_table(lua_State* state, int index, int depth) {
  luaL_checkstack(state, 3, "in cmsgpack.pack");
  charge_slots(state, index);
  unsigned count = 0;
  double last = 0;
  for (lua_pushnil(state); lua_next(state, index) != 0; lua_pop(state, 1), ++count) {
    const double key = lua_type(state, -2) == LUA_TNUMBER ? lua_tonumber(state, -2) : 0;
    last = std::max(last, key >= 1 && key == std::trunc(key) ? key : HUGE_VAL);
  }
  const bool is_array = last == count;
  if (count < 16)
    append_integer(state, (is_array ? kFixArray : kFixMap) + count, 1);
  else
    pack_tagged(state, is_array ? kArray16 : kMap16, 2, count);
  const int top = lua_gettop(state);
  if (is_array) {
    for (int i = 1; i <= last; ++i, lua_pop(state, 1)) {
      lua_rawgeti(state, index, i);
      pack_value(state, top + 1, depth);
    }
    return;
  }
  for (lua_pushnil(state); lua_next(state, index) != 0; lua_pop(state, 1))
    for (const int each : {top + 1, top + 2}) pack_value(state, each, depth);
}

void pack_value(lua_State* state, int index, int depth) {
  Meter::of(state).charge(kPackedValueWork);
  const int type = lua_type(state, index);
  if (type == LUA_TNUMBER) return pack_number(state, lua_tonumber(state, index));
  if (type == LUA_TTABLE && depth < kPackDepthMax) return pack_table(state, index, depth + 1);
  if (type == LUA_TBOOLEAN)
    return append_integer(state, lua_toboolean(state, index) != 0 ? kPackedTrue : kPackedFalse, 1);
  if (type != LUA_TSTRING) return append_integer(state, kPackedNil, 1);
  const std::string_view text = string_at(state, index);
  if (text.size() < 32)
    append_integer(state, kFixString + text.size(), 1);
  else
    pack_tagged(state, kString8, 1, text.size());
  append_bytes(state, text);
}

int pack_all(lua_State* state) {
  if (lua_gettop(state) == 0) luaL_argerror(state, 0, "MessagePack pack needs input.");
  Meter::of(state).buffer().clear();
  for (int i = 1; i <= lua_gettop(state); ++i) pack_value(state, i, 0);
  push_string(state, Meter::of(state).buffer());
  return 1;
}

struct Unpacker {
  std::string_view take(std::size_t size) {
    if (size > left.size()) luaL_error(state, "Missing bytes in input.");
    Meter::of(state).charge(kPackedValueWork + size / 4);
    left.remove_prefix(size);
    return {left.data() - size, size};
  }

  void push_table(std::size_t count, bool is_map, int depth) {
    lua_newtable(state);
    for (std::size_t i = 1; i <= count; ++i) {
      is_map ? push(depth + 1) : lua_pushnumber(state, static_cast<double>(i));
      push(depth + 1);
      Meter::of(state).charge(4 * lookup_work(state, -3, -2));
      lua_rawset(state, -3);
    }
  }

  void push(int depth) {
    if (depth > kUnpackDepthMax)
      throw Abort{"ERR the script unpacks a value that is nested too deeply; it had no effect"};
    luaL_checkstack(state, 3,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    const std::uint64_t tag = read_integer(take(1));
    const auto after = [&](PackTag first, std::size_t width) {
      return read_integer(take(width << (tag - first)));
    };
    if (tag < kFixMap || tag >= kFixNegative) return lua_pushinteger(state, extend_sign(tag, 1));
    if (tag < kFixString) return push_table(tag % 16, tag < kFixArray, depth);
    if (tag < kPackedNil) return push_string(state, take(tag % 32));
    if (tag == kPackedNil) return lua_pushnil(state);
    if (tag == kPackedFalse || tag == kPackedTrue)
      return lua_pushboolean(state, tag == kPackedTrue ? 1 : 0);
    if (tag == kFloat32)
      return lua_pushnumber(state, static_cast<double>(std::bit_cast<float>(
                                       static_cast<std::uint32_t>(after(kFloat32, 4)))));
    if (tag == kFloat64) return lua_pushnumber(state, std::bit_cast<double>(after(kFloat64, 8)));
    if (tag - kUnsigned8 < 4)
      return lua_pushinteger(state, static_cast<lua_Integer>(after(kUnsigned8, 1)));
    if (tag - kSigned8 < 4)
      return lua_pushinteger(state,
                             extend_sign(after(kSigned8, 1), std::size_t{1} << (tag - kSigned8)));
    if (tag >= kMap16) return push_table(after(kMap16, 2), true, depth);
    if (tag >= kArray16) return push_table(after(kArray16, 2), false, depth);
    if (tag >= kString8) return push_string(state, take(after(kString8, 1)));
    luaL_error(state, "Bad data format in input.");
  }

  lua_State* state;
  std::string_view left;
};

/// Returns the next offset, or -1, and the values. With two zeros, it returns only the values, all.
int unpack_from(lua_State* state, int limit, int offset) {
  luaL_checkstring(state, 1);
  const std::string_view input = string_at(state, 1);
  const auto size = static_cast<int>(input.size());
  if (limit < 0 || offset < 0)
    luaL_error(state, "Invalid request to unpack with offset of %d and limit of %d.", offset, size);
  if (offset > size)
    luaL_error(state, "Start offset %d greater than input length %d.", offset, size);
  const bool takes_all = limit == 0 && offset == 0;
  Unpacker unpacker{state, input.substr(static_cast<std::size_t>(offset))};
  int count = 0;
  for (; !unpacker.left.empty() && (takes_all || count < limit); ++count) unpacker.push(0);
  if (takes_all) return count;
  lua_pushinteger(state, unpacker.left.empty() ? -1 : size - std::ssize(unpacker.left));
  lua_insert(state, -count - 1);
  return count + 1;
}

int unpack_limited(lua_State* state) {
  const auto limit = static_cast<int>(luaL_checkinteger(state, 2));
  return unpack_from(state, limit, static_cast<int>(luaL_optinteger(state, 3, 0)));
}

constexpr luaL_Reg kPackFunctions[] = {
    {"pack", pack_all},
    {"unpack", [](lua_State* state) { return unpack_from(state, 0, 0); }},
    {"unpack_one",
     [](lua_State* state) {
       return unpack_from(state, 1, static_cast<int>(luaL_optinteger(state, 2, 0)));
     }},
    {"unpack_limit", unpack_limited},
    {nullptr, nullptr},
};

}  // namespace

void open_cmsgpack(lua_State* state) {
  luaL_register(state, "cmsgpack", kPackFunctions);
}

}  // namespace ovid::lua
