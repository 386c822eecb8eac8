#pragma once

// Converts between replies in RESP and Lua values, by the rules of Redis. Neither direction raises
// a Lua error.

#include <cstddef>
#include <string>
#include <string_view>

#include <lua.hpp>

namespace ovid::lua {

/// Longer texts of errors are cut.
inline constexpr std::size_t kErrorBytesMax = std::size_t{64} << 10;

/// Pushes a well-formed reply in either protocol. False if it is an error.
bool push_reply(lua_State* state, std::string_view reply);

struct Protocols {
  bool client_resp3 = false;
  bool script_resp3 = false;  ///< after redis.setresp(3), booleans stay booleans
};
std::string pop_reply(lua_State* state, Protocols protocols);

}  // namespace ovid::lua
