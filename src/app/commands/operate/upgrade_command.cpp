#include "app/commands/operate/upgrade_command.hpp"

#include <cstdio>

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "platform/cli/results.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

int report_upgraded(const Survey& survey) {
  const cluster::Layout& layout = survey.layout;
  if (layout.aborted)
    throw base::CannotStart(fmt::format(
        "the upgrade was aborted, by an operator or because a box runs the old version again; the "
        "grid stays at level {}",
        layout.level));
  print_result(fmt::format("the grid is at level {}\n", layout.level));
  return 0;
}

}  // namespace

int run_upgrade(const OperatorOptions& options) {
  GridClient grid(options.file, options.key, ProgressLog());
  const Survey survey = grid.await<Survey>(find_grid);
  const cluster::Layout& layout = survey.layout;
  if (layout.is_upgrading()) {
    print_result(
        fmt::format("the grid is already being raised to level {}\n", layout.change->level));
    std::fflush(stdout);
    if (const std::string why = survey.health().impasse(); options.dry_run && !why.empty())
      throw base::CannotStart(why);
    const auto follow = [&](OperatorSession& session, const OnSurvey& done) {
      follow_change(session, layout, done);
    };
    return options.dry_run ? 0 : report_upgraded(grid.await<Survey>(follow));
  }
  const auto level = upgrade_target(survey);
  if (!level) {
    print_result(fmt::format("nothing to upgrade; the grid is at level {}\n", layout.level));
    return 0;
  }
  print_result(fmt::format(
      "raise {0} from level {1} to level {2}\n"
      "There is no way back: versions of Ovid without level {2} will refuse to run its boxes, and "
      "to restore its later backups.\n",
      layout.spec.name, layout.level, *level));
  std::fflush(stdout);
  if (options.dry_run) return 0;
  if (!options.yes) require_confirmation("Raise the level?");
  const auto raise = [&](OperatorSession& session, const OnSurvey& done) {
    raise_level(session, layout, *level, done);
  };
  return report_upgraded(grid.await<Survey>(raise));
}

}  // namespace ovid::app
