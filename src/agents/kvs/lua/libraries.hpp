#pragma once

// The standard libraries and cjson as a script gets them: without files, processes, bytecode or
// addresses, and with a charge for each function whose work no instruction or allocation reveals.

#include <string_view>

#include <lua.hpp>

namespace ovid::lua {

void open_libraries(lua_State* state);
/// Adds what Edition::Revised has, after the prelude.
void revise_libraries(lua_State* state);
/// Replaces what Edition::Portable takes from portable_math.hpp, after revise_libraries().
void make_math_portable(lua_State* state);

/// For a traversal of the table at `index`, which also skips the slots of removed keys.
void charge_slots(lua_State* state, int index);

/// Like luaL_loadbuffer, but for source code only.
int load_source(lua_State* state, std::string_view source, const char* name);

/// Empty unless the value is a string or a number.
std::string_view string_at(lua_State* state, int index);
void push_string(lua_State* state, std::string_view text);

}  // namespace ovid::lua
