#include "verify/explore/application/clock_jumps.hpp"

#include <cmath>
#include <set>

#include <fmt/format.h>

#include "core/base/counted.hpp"

namespace ovid::explore {
namespace {

constexpr std::uint32_t kDaySeconds = 86400;
constexpr double kJumpMax = 3650.0 * kDaySeconds;
/// A search jumps past at most so many constants, and past none below kSearchedConstantMin.
constexpr std::size_t kSearchedConstantsMax = 3;
constexpr double kSearchedConstantMin = 5;

void add_jump(std::set<std::uint32_t>& jumps, double seconds) {
  if (seconds >= 1 && seconds <= kJumpMax) jumps.insert(static_cast<std::uint32_t>(seconds));
}

}  // namespace

Jumps jumps_for_search(const std::vector<double>& constants) {
  std::set<std::uint32_t> jumps;
  for (const double constant : constants)
    if (constant >= kSearchedConstantMin) add_jump(jumps, std::floor(constant) + 1);
  while (jumps.size() > kSearchedConstantsMax) jumps.erase(jumps.begin());
  jumps.insert({1, kLongJump});
  return {jumps.begin(), jumps.end()};
}

Jumps jumps_for_walks(const std::vector<double>& constants) {
  std::set<std::uint32_t> jumps{1, 10, 600, kDaySeconds, 30 * kDaySeconds, kLongJump};
  for (const double constant : constants) {
    add_jump(jumps, constant);
    // The constant may count milliseconds, seconds, minutes, hours or days.
    for (const double unit : {0.001, 1.0, 60.0, 3600.0, double{kDaySeconds}})
      add_jump(jumps, std::floor(constant * unit) + 1);
  }
  return {jumps.begin(), jumps.end()};
}

std::string jump_text(std::uint32_t seconds) {
  return seconds % kDaySeconds == 0 ? base::counted(seconds / kDaySeconds, "day")
                                    : fmt::format("{} s", seconds);
}

}  // namespace ovid::explore
