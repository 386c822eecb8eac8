#include "app/commands/operate/restore_command.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "app/commands/operate/restore_source.hpp"
#include "cli/results.hpp"
#include "cluster/box/supervisor.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "kinds/service_spec.hpp"
#include "operator/restore.hpp"
#include "server/options/configuration_file.hpp"
#include "server/service/grid_client.hpp"

namespace ovid::app {
namespace {

/// Does in this process what the boxes would do with the data.
void rehearse_restore(const Backup& backup, const OperatorOptions& options) {
  require_target_type(backup, options);
  const auto file = read_configuration(options.file, options.kinds);
  const auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  const std::string failure = cluster::rehearse_start(
      spec_of(*service, options.kinds), options.agent, backup.images, kind_finder(options.kinds));
  if (!failure.empty()) throw base::CannotStart("cannot restore from this source: " + failure);
}

}  // namespace

int run_restore(const OperatorOptions& options) {
  Backup backup = read_restore_source(options);
  const std::string size = format_size(bytes_in(backup.images));
  if (options.dry_run) {
    rehearse_restore(backup, options);
    print_result(fmt::format("{}: {} in {}\n",
                             backup.is_salvaged ? "salvaged" : "the source is intact", size,
                             base::counted(backup.images.size(), "shard")));
    return 0;
  }
  const bool had_scripts = std::ranges::any_of(backup.images, [](const cluster::Image& each) {
    return each.level > cluster::kFirstLevel && !each.scripts_off;
  });
  GridClient grid(options.file, options.key, ProgressLog());
  const bool resharded = grid.await<bool>([&](OperatorSession& session, auto done) {
    restore(session,
            {options.agent, backup.header.type, std::move(backup.images), options.delete_data},
            done);
  });
  if (!resharded)
    print_error(
        "warning: the data was replaced, but its resharding was aborted; `ovid apply` completes "
        "it\n");
  if (had_scripts && grid.survey(kStatusTimeout).layout.scripts_off.contains(options.agent))
    print_error(fmt::format(
        "warning: the source ran scripts, but {} refuses them, because it was created on a box "
        "that cannot run Lua\n",
        options.agent));
  print_result(fmt::format("restored {}: {}\n", options.agent, size));
  return 0;
}

}  // namespace ovid::app
