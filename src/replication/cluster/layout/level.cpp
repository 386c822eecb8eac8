#include "replication/cluster/layout/level.hpp"

#include <fmt/format.h>

namespace ovid::cluster {

const Levels kLevels{2, 8};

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

void require_level(std::string_view what, Level level, Levels supported) {
  if (level > supported.max)
    throw ProgramTooOld(
        fmt::format("{} is at level {}, but this program supports at most level {}; upgrade Ovid",
                    what, level, supported.max));
}

}  // namespace ovid::cluster
