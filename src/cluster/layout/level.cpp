#include "cluster/layout/level.hpp"

#include <stdexcept>

#include <fmt/format.h>

namespace ovid::cluster {

std::string incompatibility(std::string_view other, Levels levels) {
  if (levels.max < kLevels.min)
    return fmt::format(
        "{} runs an older version of Ovid (level {}, but {} is required); upgrade it", other,
        levels.max, kLevels.min);
  if (levels.min > kLevels.max)
    return fmt::format("{} runs a newer version of Ovid (level {}, but at most {} is supported)",
                       other, levels.min, kLevels.max);
  return {};
}

void require_level(std::string_view what, Level level) {
  if (level > kLevels.max)
    throw std::runtime_error(
        fmt::format("{} is at level {}, but this program supports at most level {}; upgrade Ovid",
                    what, level, kLevels.max));
}

}  // namespace ovid::cluster
