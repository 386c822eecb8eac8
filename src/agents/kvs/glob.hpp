#pragma once

// The patterns of KEYS and SCAN: *, ?, [abc], [^a-c], and \ to escape a character.

#include <cstdint>
#include <string_view>

namespace ovid::agents {

/// Subtracts its steps from `budget`, and gives up once that is negative.
bool glob_matches(std::string_view pattern, std::string_view key, std::int64_t& budget);

}  // namespace ovid::agents
