#include "app/commands/operate/restore_command.hpp"

#include <algorithm>
#include <utility>

#include "operator/changes.hpp"
#include "operator/image_chunks.hpp"
#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "app/commands/operate/restore_source.hpp"
#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"

namespace ovid::app {
namespace {

std::uint64_t bytes_in(const Backup& backup) {
  std::uint64_t bytes = 0;
  for (const cluster::Image& image : backup.images) bytes += base::size_of(image.values);
  return bytes;
}

/// Returns the error, if any.
std::string upload_images(GridClient& grid, const std::string& box, const Backup& backup,
                          std::uint64_t transfer) {
  const std::uint64_t total = bytes_in(backup);
  std::uint64_t done = 0;
  std::uint64_t index = 0;
  ProgressLog progress;
  for (const cluster::Image& image : backup.images) {
    ImageSplitter splitter(image);
    for (std::string chunk = splitter.next(); !chunk.empty(); chunk = splitter.next()) {
      done += chunk.size();
      const auto response = grid.ask(box, rpc::Upload{transfer, index++, std::move(chunk)});
      if (!response.reply) return response.error;
      progress.show_bytes("uploading to box " + box, done, total);
    }
  }
  return {};
}

cluster::Layout submit_restore(GridClient& grid, const Backup& backup,
                               const rpc::Restore& request) {
  std::string uploaded_to;
  const auto submit = [&](const Survey&, const std::string& box) {
    if (std::exchange(uploaded_to, {}) != box)
      if (std::string error = upload_images(grid, box, backup, request.transfer); !error.empty())
        return error;
    const auto response = grid.ask(box, request);
    if (response.reply) {
      refuse_on(*response.reply);
      uploaded_to = box;
    }
    return response.error;
  };
  return submit_change(grid, submit, [&](const cluster::Layout& layout) {
    return layout.token == request.transfer;
  });
}

}  // namespace

int run_restore(const OperatorOptions& options) {
  Backup backup = read_restore_source(options);
  const std::string size = format_size(bytes_in(backup));
  if (options.dry_run) {
    require_target_type(backup, options);
    print_result(fmt::format("{}: {} in {}\n",
                             backup.is_salvaged ? "salvaged" : "the source is intact", size,
                             base::counted(backup.images.size(), "shard")));
    return 0;
  }
  GridClient grid(options.file, options.key);
  const rpc::Restore request{new_token(), options.agent, backup.header.type, options.delete_data};
  const Survey before = find_grid(grid);
  // Rebuilding a lost controller aborts its change.
  if (before.layout.change &&
      !cluster::is_lost(before.layout, before.reports, before.layout.controller()))
    refuse_on({kChangeInProgress});
  if (const std::string objection = before.health().restore_objection(request); !objection.empty())
    refuse_on({objection});
  if (!before.health().coordinator())
    refuse_on({before.health().group_outage(before.layout.controller())});
  const cluster::Layout begun = submit_restore(grid, backup, request);
  backup = {};
  const cluster::Layout ended = follow_change(grid, begun).layout;
  const auto has_old_data = [&](const auto& group) {
    return group.second.agent == options.agent && before.layout.groups.contains(group.first);
  };
  if (ended.aborted && std::ranges::any_of(ended.groups, has_old_data))
    throw base::CannotStart(
        "the restore was aborted by an operator, by the loss of a disk, or because the agent "
        "cannot start from this data (see the logs of the boxes); the previous data is kept");
  if (ended.aborted)
    print_error(
        "warning: the data was replaced, but its resharding was aborted; `ovid apply` completes "
        "it\n");
  print_result(fmt::format("restored {}: {}\n", options.agent, size));
  return 0;
}

}  // namespace ovid::app
