#pragma once

// The commands that run Lua scripts. The store executes only EVAL and EVAL_RO; a gateway turns
// EVALSHA into them (script_cache.hpp).

#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/resp.hpp"

namespace ovid::agents {

inline constexpr std::string_view kScriptsOffError =
    "-ERR scripts are disabled: this store was created on a box that cannot run Lua; see `ovid "
    "features`\r\n";

/// Why this process cannot run scripts; nullopt if it can. The first call tests its Lua.
const std::optional<std::string>& script_obstacle();

/// The encoded error reply for a script that does not compile. A process that cannot run scripts
/// finds no error.
std::optional<std::string> script_syntax_error(std::string_view body);
/// The error reply unless EVAL or EVALSHA has as many keys as it announces.
std::optional<std::string> key_count_error(const resp::Arguments& args);

}  // namespace ovid::agents
