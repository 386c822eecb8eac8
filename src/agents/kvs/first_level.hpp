#pragma once

// What the store refuses at level 1. Logs of that level hold refused requests too, and they must
// get the same replies when they are replayed. Replies are also limited to the size of a message,
// and a message has no envelope.

#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/resp.hpp"

namespace ovid::agents::first_level {

/// For SET with EX, PX, EXAT or PXAT. The other commands of a transaction still run.
inline constexpr std::string_view kNoExpiry = "-ERR key expiry is not supported\r\n";

/// The error reply unless level 1 has the command.
std::optional<std::string> unknown_command(const resp::Arguments& args);

}  // namespace ovid::agents::first_level
