#pragma once

// Charges for matching a Lua pattern before the string library does it. The library backtracks
// without a limit, and no hook fires meanwhile, so the search is rehearsed here, step by step.

#include <cstddef>
#include <string_view>

#include "agents/kvs/lua/meter.hpp"

namespace ovid::lua {

/// Finds up to `limit` matches from `from` on, and returns their number. Throws Abort.
std::size_t charge_matches(Meter& meter, std::string_view text, std::string_view pattern,
                           std::size_t from, std::size_t limit);

/// The same for the first occurrence of a plain string.
void charge_plain_search(Meter& meter, std::string_view text, std::string_view wanted,
                         std::size_t from);

}  // namespace ovid::lua
