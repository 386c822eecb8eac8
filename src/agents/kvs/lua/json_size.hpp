#pragma once

// Upper bounds on the memory that cjson will take from the arena.

#include <cstddef>
#include <string_view>

#include <lua.hpp>

namespace ovid::lua {

/// Of the value on top, without its elements.
std::size_t encoded_json_bytes(lua_State* state);
/// Of the tables and strings that this text, or its valid start, stands for.
std::size_t decoded_json_bytes(std::string_view text);

}  // namespace ovid::lua
