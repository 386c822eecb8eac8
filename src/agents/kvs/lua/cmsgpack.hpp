#pragma once

// The library cmsgpack, as Redis 7.0 offers it.

#include <lua.hpp>

namespace ovid::lua {

void open_cmsgpack(lua_State* state);

}  // namespace ovid::lua
