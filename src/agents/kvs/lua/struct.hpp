#pragma once

// The library struct, as Redis 7.0 offers it. Like bit and cmsgpack, it is ours because its
// results and charges belong to the level, and must not vary with a system's packages.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <lua.hpp>

namespace ovid::lua {

void open_struct(lua_State* state);

/// These add to the meter's buffer, and charge for it.
void append_bytes(lua_State* state, std::string_view bytes);
void append_integer(lua_State* state, std::uint64_t value, std::size_t size,
                    bool is_big_endian = true);
/// Keeps the low 64 bits.
std::uint64_t read_integer(std::string_view bytes, bool is_big_endian = true);
std::int64_t extend_sign(std::uint64_t value, std::size_t size);

}  // namespace ovid::lua
