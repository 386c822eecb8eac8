#include "replication/cluster/layout/upgrade.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "replication/cluster/layout/planner.hpp"

namespace ovid::cluster {

Level common_level(const Reports& reports) {
  Level level = std::numeric_limits<Level>::max();
  for (const auto& [box, report] : reports) level = std::min(level, report.levels.max);
  return level;
}

std::vector<std::string> upgrade_objections(const Layout& layout, const Reports& reports,
                                            Level level) {
  if (layout.change) return {kChangeRunning};
  if (level <= layout.level) return {fmt::format("the grid is at level {} already", layout.level)};
  std::vector<std::string> found;
  for (const auto& [name, number] : layout.spec.boxes) {
    const auto report = reports.find(number);
    if (report == reports.end())
      found.push_back(fmt::format(
          "box {} is down or unreachable; start it with the new version, or remove it with "
          "`ovid apply`",
          name));
    else if (report->second.levels.max < level)
      found.push_back(fmt::format(
          "box {} runs Ovid {}, which does not support level {}; restart it with the new version",
          name, report->second.release, level));
  }
  return found;
}

Layout begin_upgrade(Layout layout, Level level, std::uint64_t token) {
  base::check(!layout.change && level > layout.level,
              "an upgrade runs alone, and raises the level");
  ++layout.version;
  layout.token = token;
  layout.aborted = false;
  layout.change =
      Change{.target = layout.spec, .goals = layout.groups, .has_file = false, .level = level};
  return layout;
}

std::string program_too_old(const std::string& release, Level grid) {
  return fmt::format(
      "its program, Ovid {}, is too old for level {}; start the box with the new version", release,
      grid);
}

std::string exit_reason(const Layout& layout, const Reports& reports, const std::string& box) {
  for (const auto& [peer, report] : reports)
    if (const auto met = report.too_old.find(box); met != report.too_old.end())
      return program_too_old(met->second, layout.level);
  return {};
}

std::string data_too_new(Level data, Level grid) {
  return fmt::format(
      "the data is at level {0}, but the grid is at level {1}; run a version of Ovid with level "
      "{0} on all boxes, then `ovid upgrade`, and restore again",
      data, grid);
}

std::string awaited_pledge(const Layout& layout, const Reports& reports) {
  for (const auto& [name, number] : layout.spec.boxes) {
    const auto report = reports.find(number);
    const bool is_up = report != reports.end();
    // A pledge under another layout may have been withdrawn since.
    if (!is_up || !report->second.pledged || report->second.version != layout.version)
      return fmt::format("waiting for box {} to {} level {}", name,
                         is_up ? "accept" : "start and accept", layout.change->level);
  }
  return {};
}

std::optional<Layout> advance_upgrade(const Layout& layout, const Reports& reports) {
  if (common_level(reports) < layout.change->level) return abort_upgrade(layout);
  if (!awaited_pledge(layout, reports).empty()) return std::nullopt;
  Layout next = layout;
  ++next.version;
  next.level = layout.change->level;
  next.change.reset();
  return next;
}

Layout abort_upgrade(Layout layout) {
  ++layout.version;
  layout.aborted = true;
  layout.change.reset();
  return layout;
}

}  // namespace ovid::cluster
