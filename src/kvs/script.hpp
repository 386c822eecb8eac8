#pragma once

// The commands that run Lua scripts. The store executes only EVAL and EVAL_RO; a gateway turns
// EVALSHA into them (script_cache.hpp).

#include <optional>
#include <string>
#include <string_view>

#include "kvs/resp.hpp"

namespace ovid::agents {

/// The encoded error reply for a script that does not compile.
std::optional<std::string> script_syntax_error(std::string_view body);
/// The error reply unless EVAL or EVALSHA has as many keys as it announces.
std::optional<std::string> key_count_error(const resp::Arguments& args);

}  // namespace ovid::agents
