#include "app/commands/operate/backup_command.hpp"

#include <ctime>
#include <functional>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "app/commands/operate/backup_file.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "runtime/operator/backup.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {

int run_backup(const OperatorOptions& options) {
  GridClient grid(options.file, options.key, ProgressLog());
  BackupWriter file(options.output);
  const auto begin = [&](const cluster::Spec& spec) {
    file.begin({spec.name, options.agent, spec.agents.at(options.agent).type,
                fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)))});
  };
  const auto summary = grid.await<BackupSummary>([&](OperatorSession& session, auto done) {
    back_up(session, options.agent, {begin, std::bind_front(&BackupWriter::append, &file), done});
  });
  file.commit();
  print_result(fmt::format("backed up {} to {}: {} in {}\n", options.agent,
                           base::on_one_line(options.output), format_size(summary.bytes),
                           base::counted(summary.shards, "shard")));
  return 0;
}

}  // namespace ovid::app
