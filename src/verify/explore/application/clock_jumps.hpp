#pragma once

// The amounts by which the clock of an application may jump between two steps. They are whole
// seconds, and are derived from the constants of its code, which may be deadlines.

#include <cstdint>
#include <string>
#include <vector>

namespace ovid::explore {

using Jumps = std::vector<std::uint32_t>;

/// Both lists of jumps have this one, after which nearly every deadline has passed.
inline constexpr std::uint32_t kLongJump = 400 * 86400;

/// These return a few jumps for a search, and more for walks, in ascending order.
Jumps jumps_for_search(const std::vector<double>& constants);
Jumps jumps_for_walks(const std::vector<double>& constants);

/// Returns "901 s" or "400 days".
std::string jump_text(std::uint32_t seconds);

}  // namespace ovid::explore
