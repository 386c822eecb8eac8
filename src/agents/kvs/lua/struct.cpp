#include "agents/kvs/lua/struct.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cctype>
#include <climits>
#include <cstring>

#include "agents/kvs/lua/libraries.hpp"
#include "agents/kvs/lua/meter.hpp"

// Lua's errors use longjmp, so no function here has a local variable with a destructor.

namespace ovid::lua {
namespace {

constexpr std::size_t kIntegerBytesMax = 32;
constexpr std::size_t kFieldWork = 30;

/// The fields of the format in the first argument.
class StructFields {
 public:
  explicit StructFields(lua_State* state) : state_(state), format_(luaL_checkstring(state, 1)) {
    Meter::of(state).charge(kFieldWork * lua_objlen(state, 1));
  }

  /// As in Redis, only struct.size skips unknown letters and digits.
  bool next(bool skips_unknown = false) {
    while ((code = *format_++) != '\0') {
      if (code == '<' || code == '>') {
        is_big_endian = code == '>';
      } else if (code == '!') {
        if (alignment_ = take_number(8); !std::has_single_bit(alignment_))
          luaL_error(state_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
      } else if (code != ' ' && !(skips_unknown && is_unknown_letter())) {
        size = take_size();
        return true;
      }
    }
    return false;
  }

  std::size_t padding_at(std::size_t offset) const {
    return size == 0 || code == 'c' ? 0 : (std::min(size, alignment_) - (offset & mask())) & mask();
  }
  bool is_one_of(const char* codes) const { return std::strchr(codes, code) != nullptr; }

  char code = 0;
  std::size_t size = 0;  ///< 0 if it depends on the value
  bool is_big_endian = false;

 private:
  bool is_unknown_letter() const {
    return std::isalnum(static_cast<unsigned char>(code)) != 0 && !is_one_of("scbBxhHflLTdiI");
  }
  std::size_t mask() const { return std::min(size, alignment_) - 1; }

  std::size_t take_number(std::size_t otherwise) {
    const char* const start = format_;
    std::size_t number = 0;
    for (; *format_ >= '0' && *format_ <= '9'; ++format_)
      if (number = 10 * number + static_cast<std::size_t>(*format_ - '0'); number > INT_MAX)
        luaL_error(state_, "integral size overflow");
    return format_ == start ? otherwise : number;
  }

  std::size_t take_size() {
    if (code == 's') return 0;
    if (code == 'c') return take_number(1);
    if (is_one_of("bBx")) return 1;
    if (is_one_of("hH")) return 2;
    if (code == 'f') return 4;
    if (is_one_of("lLTd")) return 8;
    if (!is_one_of("iI"))
      luaL_argerror(state_, 1, lua_pushfstring(state_, "invalid format option '%c'", code));
    const std::size_t bytes = take_number(4);
    if (bytes > kIntegerBytesMax)
      luaL_error(state_, "integral size %d is larger than limit of 32", static_cast<int>(bytes));
    return bytes;
  }

  lua_State* const state_;
  const char* format_;
  std::size_t alignment_ = 1;
};

/// Integers out of range get what x86-64 makes of them, on every machine.
std::uint64_t bits_of(double number, char code) {
  if (code == 'f') return std::bit_cast<std::uint32_t>(static_cast<float>(number));
  if (code == 'd') return std::bit_cast<std::uint64_t>(number);
  if (number >= 0) return number < 0x1p64 ? static_cast<std::uint64_t>(number) : 0;
  return static_cast<std::uint64_t>(number >= -0x1p63 ? static_cast<std::int64_t>(number)
                                                      : INT64_MIN);
}

double number_of(std::uint64_t bits, const StructFields& field) {
  if (field.code == 'f')
    return static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
  if (field.code == 'd') return std::bit_cast<double>(bits);
  return field.is_one_of("bhli") ? static_cast<double>(extend_sign(bits, field.size))
                                 : static_cast<double>(bits);
}

int pack_struct(lua_State* state) {
  std::string& output = Meter::of(state).buffer();
  output.clear();
  StructFields field(state);
  lua_pushnil(state);  // as Redis words a missing argument
  for (int index = 1; field.next();) {
    append_integer(state, 0, field.padding_at(output.size()));
    if (field.is_one_of("cs")) {
      luaL_checkstring(state, ++index);
      const std::string_view text = string_at(state, index);
      if (text.size() < field.size) luaL_argerror(state, index + 1, "string too short");
      append_bytes(state, field.size == 0 ? text : text.substr(0, field.size));
    } else if (field.code != 'x') {
      append_integer(state, bits_of(luaL_checknumber(state, ++index), field.code), field.size,
                     field.is_big_endian);
    }
    if (field.is_one_of("sx")) append_integer(state, 0, 1);
  }
  push_string(state, output);
  return 1;
}

int unpack_struct(lua_State* state) {
  StructFields field(state);
  luaL_checkstring(state, 2);
  const std::string_view data = string_at(state, 2);
  auto at = static_cast<std::size_t>(luaL_optinteger(state, 3, 1));
  if (at-- == 0) luaL_argerror(state, 3, "offset must be 1 or greater");
  if (at > data.size() && !string_at(state, 1).empty())
    luaL_argerror(state, 2, "data string too short");
  lua_settop(state, 2);
  for (; field.next(); at += field.size + (field.code == 's' ? 1 : 0)) {
    at += field.padding_at(at);
    if (field.code == 'c' && field.size == 0) {
      if (lua_gettop(state) == 2 || lua_isnumber(state, -1) == 0)
        luaL_error(state, "format 'c0' needs a previous size");
      field.size = bits_of(lua_tonumber(state, -1), 'L');
      lua_pop(state, 1);
    }
    if (at > data.size() || field.size > data.size() - at)
      luaL_argerror(state, 2, "data string too short");
    if (field.code == 's') field.size = data.substr(at).find('\0');
    const std::string_view bytes = data.substr(at, field.size);
    Meter::of(state).charge(bytes.size() / 4);
    if (bytes.size() < field.size) luaL_error(state, "unfinished string in data");
    luaL_checkstack(state, 2, "too many results");
    if (field.is_one_of("cs"))
      push_string(state, bytes);
    else if (field.code != 'x')
      lua_pushnumber(state, number_of(read_integer(bytes, field.is_big_endian), field));
  }
  lua_pushinteger(state, static_cast<lua_Integer>(at + 1));
  return lua_gettop(state) - 2;
}

int size_of_struct(lua_State* state) {
  std::size_t size = 0;
  for (StructFields field(state); field.next(true); size += field.padding_at(size) + field.size)
    if (field.size == 0 && field.is_one_of("cs"))
      luaL_argerror(
          state, 1,
          field.code == 's' ? "option 's' has no fixed size" : "option 'c0' has no fixed size");
  lua_pushinteger(state, static_cast<lua_Integer>(size));
  return 1;
}

constexpr luaL_Reg kStructFunctions[] = {
    {"pack", pack_struct}, {"unpack", unpack_struct}, {"size", size_of_struct}, {nullptr, nullptr}};

}  // namespace

void open_struct(lua_State* state) {
  luaL_register(state, "struct", kStructFunctions);
}

void append_bytes(lua_State* state, std::string_view bytes) {
  Meter& meter = Meter::of(state);
  meter.charge(kFieldWork + bytes.size() / 4);
  if (meter.buffer().size() + bytes.size() > Arena::kBytes) throw Abort{kOutOfMemory};
  meter.buffer() += bytes;
}

void append_integer(lua_State* state, std::uint64_t value, std::size_t size, bool is_big_endian) {
  std::array<char, kIntegerBytesMax> bytes{};
  for (std::size_t i = 0; i < size; ++i, value >>= 8)
    bytes.at(is_big_endian ? size - 1 - i : i) = static_cast<char>(value);
  append_bytes(state, {bytes.data(), size});
}

std::uint64_t read_integer(std::string_view bytes, bool is_big_endian) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    value =
        value << 8 | static_cast<unsigned char>(bytes[is_big_endian ? i : bytes.size() - 1 - i]);
  return value;
}

std::int64_t extend_sign(std::uint64_t value, std::size_t size) {
  const std::size_t unused = size == 0 || size > 8 ? 0 : 64 - 8 * size;
  return static_cast<std::int64_t>(value << unused) >> unused;
}

}  // namespace ovid::lua
