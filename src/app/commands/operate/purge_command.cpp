#include "app/commands/operate/purge_command.hpp"

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/purge.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {

int run_purge(const OperatorOptions& options) {
  GridClient grid(options.file, options.key, ProgressLog());
  const cluster::Layout layout = grid.await<Survey>(find_grid).layout;
  if (layout.change) refuse_on({kChangeInProgress});
  const auto errors = grid.await<BoxErrors>([&](OperatorSession& session, auto done) {
    purge_boxes(session, layout, from_seconds(options.timeout_seconds), done);
  });
  for (const auto& [box, number] : layout.spec.boxes)
    print_result(fmt::format(
        "box {}: {}\n", box,
        errors.contains(box) ? "incomplete: " + base::on_one_line(errors.at(box)) : "purged"));
  if (!errors.empty())
    throw base::CannotStart("deleted data may be left; remove the causes, and purge again");
  print_result("deleted data has left the data directory of every box\n");
  return 0;
}

}  // namespace ovid::app
