#include "agents/kvs/lua/libraries.hpp"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdint>
#include <limits>

#include "agents/kvs/lua/bit.hpp"
#include "agents/kvs/lua/cmsgpack.hpp"
#include "agents/kvs/lua/internals.hpp"
#include "agents/kvs/lua/json_size.hpp"
#include "agents/kvs/lua/meter.hpp"
#include "agents/kvs/lua/pattern_cost.hpp"
#include "agents/kvs/lua/portable_math.hpp"
#include "agents/kvs/lua/power_operators.hpp"
#include "agents/kvs/lua/struct.hpp"

extern "C" int luaopen_cjson(lua_State* state);

// Lua's errors use longjmp, so no function here has a local variable with a destructor.

namespace ovid::lua {
namespace {

constexpr std::size_t kElementWork = 20;
constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();
constexpr int kJsonDepthMax = 1000;  // as in cjson

void charge(lua_State* state, std::size_t work) {
  Meter::of(state).charge(work);
}

/// An optional argument, converted as the libraries do. Wide enough for differences.
std::int64_t int_at(lua_State* state, int index, std::size_t otherwise) {
  return static_cast<int>(luaL_optinteger(state, index, static_cast<lua_Integer>(otherwise)));
}
std::size_t at_least_zero(std::int64_t count) {
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}
std::size_t table_length(lua_State* state) {
  return lua_istable(state, 1) ? lua_objlen(state, 1) : 0;
}

int exponent_at(lua_State* state, int index) {
  const double number = lua_tonumber(state, index);
  int exponent = 0;
  if (std::isfinite(number)) std::frexp(number, &exponent);
  return exponent;
}

void charge_strings(lua_State* state) {
  for (int i = lua_gettop(state); i > 0; --i)
    charge(state, 100 + (lua_type(state, i) == LUA_TSTRING ? 2 * lua_objlen(state, i) : 0));
}

/// The Meter charges for the other arguments.
void charge_numeral(lua_State* state) {
  Meter::of(state).charge_numeral(state, 1);
}

/// Converting a number to decimal takes longer the further it is from 1.
void charge_format(lua_State* state) {
  charge_strings(state);
  for (int i = lua_gettop(state); i > 0; --i)
    if (lua_type(state, i) == LUA_TNUMBER)
      charge(state, 100 + 8 * static_cast<std::size_t>(std::abs(exponent_at(state, i))));
}

void charge_repeat(lua_State* state) {
  charge(state, at_least_zero(int_at(state, 2, 0)) * (4 + string_at(state, 1).size()));
}

void charge_byte(lua_State* state) {
  if (!lua_isnoneornil(state, 3))
    charge(state, 4 * std::min<std::size_t>(string_at(state, 1).size(), LUAI_MAXCSTACK));
}

std::size_t search_start(lua_State* state) {
  const auto size = static_cast<std::int64_t>(string_at(state, 1).size());
  const std::int64_t start = luaL_optinteger(state, 3, 1);
  return at_least_zero(std::min(start < 0 ? size + start : start - 1, size));
}

void charge_match(lua_State* state) {
  charge_matches(Meter::of(state), string_at(state, 1), string_at(state, 2), search_start(state),
                 1);
}

void charge_find(lua_State* state) {
  const std::string_view pattern = string_at(state, 2);
  const std::size_t special = pattern.find_first_of("^$*+?.([%-");
  if (lua_toboolean(state, 4) == 0 && special < pattern.find('\0')) return charge_match(state);
  charge_plain_search(Meter::of(state), string_at(state, 1), pattern, search_start(state));
}

void charge_gmatch(lua_State* state) {
  // Here a leading caret is an ordinary character.
  lua_pushstring(state, string_at(state, 2).starts_with('^') ? "%" : "");
  push_string(state, string_at(state, 2));
  lua_concat(state, 2);
  charge_matches(Meter::of(state), string_at(state, 1), string_at(state, -1), 0, kAll);
  lua_pop(state, 1);
}

void charge_gsub(lua_State* state) {
  const std::string_view text = string_at(state, 1);
  const std::string_view replacement = string_at(state, 3);
  const std::size_t matches = charge_matches(Meter::of(state), text, string_at(state, 2), 0,
                                             at_least_zero(int_at(state, 4, text.size() + 1)));
  const auto references = static_cast<std::size_t>(std::ranges::count(replacement, '%'));
  charge(state, matches * (kElementWork + replacement.size()) + (1 + references) * text.size());
}

/// table.insert and table.remove move the elements after the position.
template <int kArgumentsWithPosition>
void charge_shift(lua_State* state) {
  if (lua_gettop(state) < kArgumentsWithPosition) return;
  const std::size_t length = table_length(state);
  charge(state, 8 * at_least_zero(static_cast<std::int64_t>(length) - int_at(state, 2, length)));
}

void charge_concat(lua_State* state) {
  if (!lua_istable(state, 1)) return;
  const std::int64_t last = int_at(state, 4, table_length(state));
  for (std::int64_t i = int_at(state, 3, 1); i <= last; ++i) {
    lua_rawgeti(state, 1, static_cast<int>(i));
    const bool valid = lua_isstring(state, -1) != 0;
    charge(state, kElementWork + string_at(state, -1).size() + string_at(state, 2).size());
    lua_pop(state, 1);
    if (!valid) return;
  }
}

int compare_charged(lua_State* state) {
  charge(state, kElementWork + (lua_type(state, 1) == LUA_TSTRING ? lua_objlen(state, 1) / 16 : 0));
  lua_pushboolean(state, lua_lessthan(state, 1, 2));
  return 1;
}

/// Some orders take a quadratic number of comparisons, so each is charged.
void charge_sort(lua_State* state) {
  if (!lua_istable(state, 1) || !lua_isnoneornil(state, 2)) return;
  lua_settop(state, 1);
  lua_pushcfunction(state, compare_charged);
}

/// The C library divides bit by bit.
void charge_remainder(lua_State* state) {
  charge_strings(state);
  charge(state, 4 * at_least_zero(exponent_at(state, 1) - exponent_at(state, 2)));
}

void charge_traversal(lua_State* state) {
  charge_slots(state, 1);
  if (!lua_istable(state, 1)) return;
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1))
    charge(state, 4 * kElementWork);
}

void charge_next(lua_State* state) {
  charge(state, 2 * slots_until_next(state));
}

void charge_lookup(lua_State* state) {
  charge(state, lookup_work(state, 1, 2));
}

/// As in Redis, it turns a table with an error into its text.
int call_protected(lua_State* state) {
  luaL_checkany(state, 1);
  const bool has_failed = lua_pcall(state, lua_gettop(state) - 1, LUA_MULTRET, 0) != 0;
  if (has_failed && lua_istable(state, 1)) {
    lua_pushliteral(state, "err");
    lua_rawget(state, 1);
    lua_remove(state, lua_type(state, 2) == LUA_TSTRING ? 1 : 2);
  }
  lua_pushboolean(state, has_failed ? 0 : 1);
  lua_insert(state, 1);
  return lua_gettop(state);
}

/// Also keeps the count from overflowing in the library.
void charge_unpack(lua_State* state) {
  const std::size_t count =
      at_least_zero(int_at(state, 3, table_length(state)) - int_at(state, 2, 1));
  if (count >= LUAI_MAXCSTACK) luaL_error(state, "too many results to unpack");
  charge(state, 4 * count);
}

/// An upper bound on the JSON of the value on top, which may be exponential in its memory.
std::size_t charge_json_value(lua_State* state, int depth) {
  const bool is_string = lua_type(state, -1) == LUA_TSTRING;
  std::size_t bytes = 32 + (is_string ? lua_objlen(state, -1) : 0);
  charge(state, (lua_type(state, -1) == LUA_TNUMBER ? 300 : 64) + 2 * bytes);
  bytes = Meter::of(state).is_revised() ? encoded_json_bytes(state) : 8 * bytes;
  if (!lua_istable(state, -1)) return bytes;
  charge_slots(state, -1);
  if (depth > kJsonDepthMax || lua_checkstack(state, 4) == 0)
    luaL_error(state, "Cannot serialise, excessive nesting (%d)", depth);
  for (lua_pushnil(state); lua_next(state, -2) != 0;) {
    bytes += charge_json_value(state, depth + 1);
    lua_pop(state, 1);
    if (!lua_istable(state, -1)) bytes += charge_json_value(state, depth + 1);
  }
  return bytes;
}

/// cjson allocates buffers outside the arena, which would leak if the script ended inside it. So
/// its memory is checked beforehand, and its work is charged afterwards.
template <bool kEncodes>
int call_json(lua_State* state) {
  const std::size_t bytes = kEncodes ? (lua_gettop(state) > 0 ? charge_json_value(state, 1) : 0)
                                     : 64 * string_at(state, 1).size();
  const auto fits = [state](std::size_t size) {
    return size + (std::size_t{1} << 20) <= Meter::of(state).available_bytes();
  };
  if (!fits(bytes) && (kEncodes || !Meter::of(state).is_revised() ||
                       !fits(decoded_json_bytes(string_at(state, 1)))))
    throw Abort{kOutOfMemory};
  charge(state, bytes / 16);
  Meter::of(state).defer();
  return lua_tocfunction(state, lua_upvalueindex(2))(state);
}

template <void (*kCharge)(lua_State*)>
int call_charged(lua_State* state) {
  kCharge(state);
  return lua_tocfunction(state, lua_upvalueindex(2))(state);
}

int to_string_without_address(lua_State* state) {
  if (lua_type(state, 1) == LUA_TNUMBER) charge_format(state);
  const void* address = lua_topointer(state, 1);
  if (address == nullptr || luaL_getmetafield(state, 1, "__tostring") != 0)
    return lua_tocfunction(state, lua_upvalueindex(2))(state);
  const std::uintptr_t offset = reinterpret_cast<std::uintptr_t>(address) % Arena::kBytes;
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  lua_pushfstring(state, "%s: %p", luaL_typename(state, 1), reinterpret_cast<void*>(offset));
  return 1;
}

int load_string(lua_State* state) {
  luaL_checkstring(state, 1);
  const char* name = luaL_optstring(state, 2, lua_tostring(state, 1));
  if (load_source(state, string_at(state, 1), name) == 0) return 1;
  lua_pushnil(state);
  lua_insert(state, -2);
  return 2;
}

/// Ignores the options that tune the collector, whose work is charged through allocations.
int collect_garbage(lua_State* state) {
  const std::string_view option = luaL_optstring(state, 1, "collect");
  const int kibibytes = lua_gc(state, LUA_GCCOUNT, 0);
  if (option == "collect") {
    charge(state, 2048 * static_cast<std::size_t>(kibibytes));
    lua_gc(state, LUA_GCCOLLECT, 0);
  }
  lua_pushinteger(state, option == "count" ? kibibytes : 0);
  return 1;
}

int draw_random(lua_State* state) {
  charge_numeral(state);
  const double fraction = std::ldexp(static_cast<double>(Meter::of(state).random() >> 11), -53);
  const int count = lua_gettop(state);
  if (count > 2) return luaL_error(state, "wrong number of arguments");
  const auto low = static_cast<double>(count == 2 ? luaL_checkinteger(state, 1) : 1);
  const auto high = static_cast<double>(count > 0 ? luaL_checkinteger(state, count) : 1);
  if (low > high) return luaL_argerror(state, count, "interval is empty");
  lua_pushnumber(state, count == 0 ? fraction : std::floor(fraction * (high - low + 1)) + low);
  return 1;
}

int seed_random(lua_State* state) {
  charge_numeral(state);
  Meter::of(state).seed(static_cast<std::uint64_t>(luaL_checkinteger(state, 1)));
  return 0;
}

template <double (*kFunction)(double)>
int call_unary(lua_State* state) {
  charge_numeral(state);
  lua_pushnumber(state, kFunction(luaL_checknumber(state, 1)));
  return 1;
}

template <double (*kFunction)(double, double), void (*kCharge)(lua_State*) = charge_numeral>
int call_binary(lua_State* state) {
  kCharge(state);
  const double first = luaL_checknumber(state, 1);
  lua_pushnumber(state, kFunction(first, luaL_checknumber(state, 2)));
  return 1;
}

/// C leaves the exponent of an infinity or a NaN unspecified.
int split_number(lua_State* state) {
  charge_numeral(state);
  int ignored = 0;
  lua_pushnumber(state, std::frexp(luaL_checknumber(state, 1), &ignored));
  lua_pushinteger(state, exponent_at(state, 1));
  return 2;
}

/// Stands for what Redis has and Ovid lacks, which a script cannot expect to fail halfway.
int refuse_unsupported(lua_State* state) {
  if (Meter::of(state).is_revised()) throw Abort{string_at(state, lua_upvalueindex(1))};
  throw Abort{
      "ERR the script uses bit, struct, cmsgpack, load, string.dump or an option of cjson that "
      "Ovid does not support; it had no effect"};
}

/// The compiler walks a chain of these whenever it adds one to it.
std::size_t count_chained_jumps(std::string_view source) {
  std::size_t count = 0;
  for (std::size_t begin = 0, end = 0; begin < source.size(); begin = ++end) {
    while (end < source.size() && std::isalnum(static_cast<unsigned char>(source[end])) != 0) ++end;
    const std::string_view word = source.substr(begin, end - begin);
    if (word == "or" || word == "and" || word == "elseif" || word == "break") ++count;
  }
  return count;
}

struct Replacement {
  const char* library;
  const char* name;
  lua_CFunction function;  // null removes it; its upvalues are the original's, and the original
};
constexpr Replacement kReplacements[] = {
    {"_G", "collectgarbage", collect_garbage},
    {"_G", "dofile", nullptr},
    {"_G", "error", call_charged<charge_strings>},
    {"_G", "load", refuse_unsupported},
    {"_G", "loadfile", nullptr},
    {"_G", "loadstring", load_string},
    {"_G", "newproxy", nullptr},
    {"_G", "next", call_charged<charge_next>},
    {"_G", "print", nullptr},
    {"_G", "tonumber", call_charged<charge_strings>},
    {"_G", "tostring", to_string_without_address},
    {"_G", "unpack", call_charged<charge_unpack>},
    {"cjson", "decode", call_json<false>},
    {"cjson", "decode_max_depth", refuse_unsupported},
    {"cjson", "encode", call_json<true>},
    {"cjson", "encode_keep_buffer", refuse_unsupported},
    {"cjson", "encode_max_depth", refuse_unsupported},
    {"cjson", "encode_sparse_array", refuse_unsupported},
    {"cjson", "new", refuse_unsupported},
    {"math", "fmod", call_charged<charge_remainder>},
    {"math", "mod", call_charged<charge_remainder>},
    {"math", "random", draw_random},
    {"math", "randomseed", seed_random},
    {"string", "byte", call_charged<charge_byte>},
    {"string", "dump", refuse_unsupported},
    {"string", "find", call_charged<charge_find>},
    {"string", "format", call_charged<charge_format>},
    {"string", "gfind", call_charged<charge_gmatch>},
    {"string", "gmatch", call_charged<charge_gmatch>},
    {"string", "gsub", call_charged<charge_gsub>},
    {"string", "lower", call_charged<charge_strings>},
    {"string", "match", call_charged<charge_match>},
    {"string", "rep", call_charged<charge_repeat>},
    {"string", "reverse", call_charged<charge_strings>},
    {"string", "upper", call_charged<charge_strings>},
    {"table", "concat", call_charged<charge_concat>},
    {"table", "foreach", call_charged<charge_traversal>},
    {"table", "foreachi", call_charged<charge_traversal>},
    {"table", "insert", call_charged<charge_shift<3>>},
    {"table", "maxn", call_charged<charge_traversal>},
    {"table", "remove", call_charged<charge_shift<2>>},
    {"table", "sort", call_charged<charge_sort>},
};
constexpr Replacement kRevisedReplacements[] = {
    {"_G", "newproxy", refuse_unsupported},
    {"_G", "pcall", call_protected},
    {"_G", "rawget", call_charged<charge_lookup>},
    {"_G", "rawset", call_charged<charge_lookup>},
    {"_G", "select", call_charged<charge_numeral>},
    {"string", "char", call_charged<charge_numeral>},
};
/// IEEE 754 determines the results of the other functions of `math`.
constexpr Replacement kPortableReplacements[] = {
    {"math", "acos", call_unary<portable::acos>},
    {"math", "asin", call_unary<portable::asin>},
    {"math", "atan", call_unary<portable::atan>},
    {"math", "atan2", call_binary<portable::atan2>},
    {"math", "cos", call_unary<portable::cos>},
    {"math", "cosh", call_unary<portable::cosh>},
    {"math", "exp", call_unary<portable::exp>},
    {"math", "fmod", call_binary<portable::fmod, charge_remainder>},
    {"math", "frexp", split_number},
    {"math", "log", call_unary<portable::log>},
    {"math", "log10", call_unary<portable::log10>},
    {"math", "mod", call_binary<portable::fmod, charge_remainder>},
    {"math", "pow", call_binary<portable::pow>},
    {"math", "sin", call_unary<portable::sin>},
    {"math", "sinh", call_unary<portable::sinh>},
    {"math", "sqrt", call_unary<portable::sqrt>},
    {"math", "tan", call_unary<portable::tan>},
    {"math", "tanh", call_unary<portable::tanh>},
};

void replace_function(lua_State* state, const Replacement& each) {
  lua_getglobal(state, each.library);
  lua_getfield(state, 1, each.name);
  if (each.function == refuse_unsupported && Meter::of(state).is_revised())
    lua_pushfstring(state,
                    "ERR the script calls %s.%s, which Ovid does not support; it had no effect",
                    each.library, each.name);
  else if (lua_getupvalue(state, 2, 1) == nullptr)
    lua_pushnil(state);
  lua_insert(state, 2);
  if (each.function != nullptr)
    lua_pushcclosure(state, each.function, 2);
  else
    lua_pushnil(state);
  lua_setfield(state, 1, each.name);
  lua_settop(state, 0);
}

/// Leaves out the functions that have been replaced already.
void charge_numerals_in(lua_State* state, const char* library) {
  lua_getglobal(state, library);
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_settop(state, 2)) {
    if (!lua_isfunction(state, 3) || lua_getupvalue(state, 3, 1) != nullptr) continue;
    lua_pushnil(state);
    lua_insert(state, 3);
    lua_pushcclosure(state, call_charged<charge_numeral>, 2);
    lua_setfield(state, 1, lua_tostring(state, 2));
  }
  lua_settop(state, 0);
}

}  // namespace

void open_libraries(lua_State* state) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_cjson}) {
    lua_settop(state, 0);
    lua_pushcfunction(state, open);
    lua_call(state, 0, 1);
  }
  lua_getfield(state, 1, "encode_keep_buffer");  // a buffer outside the arena cannot be restored
  lua_pushboolean(state, 0);
  lua_call(state, 1, 0);
  lua_setglobal(state, "cjson");
  for (const Replacement& each : kReplacements) replace_function(state, each);
  lua_getglobal(state, "pairs");  // it returns its upvalue, which is the original `next`
  lua_getglobal(state, "next");
  lua_setupvalue(state, 1, 1);
  lua_settop(state, 0);
}

void revise_libraries(lua_State* state) {
  lua_getmetatable(state, LUA_GLOBALSINDEX);  // it forbids new names
  const int protection = luaL_ref(state, LUA_REGISTRYINDEX);
  lua_pushnil(state);
  lua_setmetatable(state, LUA_GLOBALSINDEX);
  for (const auto open : {open_bit, open_struct, open_cmsgpack}) open(state);
  lua_settop(state, 0);
  for (const Replacement& each : kRevisedReplacements) replace_function(state, each);
  for (const char* library : {"math", "bit"}) charge_numerals_in(state, library);
  lua_rawgeti(state, LUA_REGISTRYINDEX, protection);
  lua_setmetatable(state, LUA_GLOBALSINDEX);
}

void make_math_portable(lua_State* state) {
  lua_settop(state, 0);
  for (const Replacement& each : kPortableReplacements) replace_function(state, each);
}

void charge_slots(lua_State* state, int index) {
  charge(state, slot_count(state, index));
}

int load_source(lua_State* state, std::string_view source, const char* name) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    lua_pushliteral(state, "precompiled code is not accepted");
    return LUA_ERRSYNTAX;
  }
  const std::size_t jumps = count_chained_jumps(source);
  charge(state, 32 * source.size() + jumps * jumps);
  if (Meter& meter = Meter::of(state);
      meter.is_portable() && unfold_powers(source, meter.buffer())) {
    meter.watch_powers();
    source = meter.buffer();
  }
  // The parser of Lua 5.1 does not protect the chunk's name from the collector.
  lua_pushstring(state, name);
  const int status = luaL_loadbuffer(state, source.data(), source.size(), name);
  lua_remove(state, -2);
  return status;
}

std::string_view string_at(lua_State* state, int index) {
  std::size_t size = 0;
  const char* bytes = lua_tolstring(state, index, &size);
  return bytes != nullptr ? std::string_view(bytes, size) : "";
}

void push_string(lua_State* state, std::string_view text) {
  lua_pushlstring(state, text.empty() ? "" : text.data(), text.size());
}

}  // namespace ovid::lua
