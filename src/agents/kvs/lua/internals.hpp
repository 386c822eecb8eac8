#pragma once

// What Lua's interface does not reveal: measures of work, and the operands of `^`. Only this module
// knows how Lua 5.1 lays out its objects on a 64-bit machine. It never changes them.

#include <cstddef>
#include <optional>
#include <string_view>

#include <lua.hpp>

#include "agents/kvs/lua/arena.hpp"

namespace ovid::lua {

/// Whether sample objects are laid out as the other functions assume. It follows no pointer that it
/// has not checked, so it is safe with any Lua. Throws std::bad_alloc.
bool has_known_layout();

/// The slots of the table at `index`, with or without a key; 0 for another value.
std::size_t slot_count(lua_State* state, int index);
/// How many slots next() inspects, with its table and key at the indexes 1 and 2.
std::size_t slots_until_next(lua_State* state);
/// In a call hook: how many arguments the caller has copied from its own `...`.
std::size_t forwarded_arguments(lua_State* state);
/// In the allocator, for a new block: if a table of the running function is being rehashed into it,
/// that table's slots, all of which Lua has just counted.
std::size_t rehashed_slots(lua_State* state, std::size_t block_size);
/// What colliding keys add to a lookup, by the indexes of the table and the key.
std::size_t lookup_work(lua_State* state, int table, int key);
/// In a count hook: the work of the next instruction, as far as it is well above the usual.
std::size_t hidden_work(lua_State* state, const Arena& arena);

struct PowerInstruction {
  int result_index = 0;
  double base = 0;
  double exponent = 0;
  std::size_t text_bytes = 0;  ///< of the operands that are strings
};
/// In a count hook: the next instruction, if it is a `^` of numbers or strings. The value of a
/// string that is no numeral is meaningless, and Lua then computes no power.
std::optional<PowerInstruction> next_power(lua_State* state, const Arena& arena);

inline constexpr std::size_t kStringHeaderBytes = 24;
/// For a block whose header was zero before Lua got it.
bool is_string(std::string_view block);
/// The other strings in the hash bucket of a new one, up to `limit`. Lua has compared it to each.
std::size_t bucket_length(std::string_view block, const Arena& arena, std::size_t limit);

}  // namespace ovid::lua
