#pragma once

// The library bit, as Redis 7.0 offers it.

#include <lua.hpp>

namespace ovid::lua {

void open_bit(lua_State* state);

}  // namespace ovid::lua
