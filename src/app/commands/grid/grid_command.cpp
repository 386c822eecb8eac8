#include "app/commands/grid/grid_command.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <stdexcept>
#include <variant>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "app/commands/grid/box_processes.hpp"
#include "app/commands/grid/grid_data.hpp"
#include "app/commands/grid/launch_plan.hpp"
#include "app/commands/grid/watched_grid.hpp"
#include "app/commands/grid/watcher.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/text_hash.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/releases.hpp"
#include "platform/os/signals.hpp"
#include "replication/config/kind_loader.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

constexpr int kMasterPortMax = 65535;

/// Box i has the i-th port for its master. Exit status; 0: all are free.
int check_masters(const GridOptions& options, const BoxProcesses::Plans& plans) {
  if (options.master_port == 0) return 0;
  std::vector<int> ports;
  for (const BoxProcesses::Plan& each : plans) ports.push_back(each.master_port);
  if (!ports.empty() && ports.back() > kMasterPortMax) {
    print_error(fmt::format("ovid: --masters {}: the last box would need port {}\n",
                            options.master_port, ports.back()));
    return 2;
  }
  const auto again = read_configuration(options.file, options.kinds, ports);
  const auto* unusable = std::get_if<Unusable>(&again);
  return unusable ? unusable->exit_status : 0;
}

/// Without an interactive agent, nothing else would show that the service runs.
void announce(const config::Configuration& service, const BoxProcesses::Plans& plans) {
  std::vector<std::string> names;
  for (const BoxProcesses::Plan& each : plans) names.push_back(each.name);
  print_error(fmt::format("ovid: running {} on {} {}; Ctrl-C stops it\n", service.name,
                          names.size() == 1 ? "box" : "boxes", fmt::join(names, ", ")));
}

/// A background job that touches its terminal is stopped, and would no longer supervise its boxes.
void ignore_terminal_in_background() {
  const pid_t foreground = tcgetpgrp(STDIN_FILENO);
  if (foreground < 0 || foreground == getpgrp()) return;
  const disk::Descriptor nothing(open("/dev/null", O_RDONLY | O_CLOEXEC));
  dup2(nothing.number(), STDIN_FILENO);
}

/// Returns false, after saying why, if the grid cannot start from empty data.
bool delete_data(const GridOptions& options, const config::Configuration& grid,
                 LaunchPlan& plan) try {
  if (!grid.is_service()) throw base::CannotStart("it needs a service file");
  if (plan.has_remote_boxes())
    throw base::CannotStart(
        "the boxes of other machines would keep their data; nothing was deleted");
  const std::vector<std::string> deleted = delete_box_data(data_root_of(options), grid);
  print_error(deleted.empty() ? fmt::format("ovid: {} has no data to delete\n", grid.name)
                              : fmt::format("ovid: deleted {}\n", fmt::join(deleted, ", ")));
  return true;
} catch (const std::runtime_error& error) {
  print_error(fmt::format("ovid: --fresh: {}\n", error.what()));
  return false;
}

FileHashes hashes_of_code(const config::Configuration& grid, const GridOptions& options) {
  const std::filesystem::path directory = code_directory(options.file);
  FileHashes hashes;
  for (const auto& [id, agent] : grid.agents)
    if (const KindLoader* loader = loader_of(options.kinds, agent.type)) {
      const ProgramFiles files = loader->files_of(agent.type);
      for (const auto& [path, text] : files.contents)
        hashes[(directory / files.location_of(path)).lexically_normal()] = base::text_hash(text);
    }
  return hashes;
}

}  // namespace

void declare_grid_command(CLI::App& grid, GridOptions& options) {
  add_text(grid, "file", "FILE", options.file, "service file or JSON configuration").required();
  add_flag(grid, "--watch", options.watch, "restart the boxes when the code or FILE changes");
  add_text(grid, "--build", "COMMAND", options.build,
           "with --watch: run this shell command first, and again when a source file changes");
  add_flag(grid, "--fresh", options.fresh, "delete the data of the service before starting");
  add_text(grid, "--terminal", "BOX", options.terminal,
           "box that receives standard input (default: the first with an interactive agent)");
  add_integer(grid, "--masters", options.master_port, 0, kMasterPortMax,
              "box i listens for a lab master on this port + i; 0: disabled");
  add_flag(grid, "--restart", options.restart, "restart boxes that exit");
  add_texts(grid, "options", "OPTIONS", options.run_options,
            "options for each box, after --: see ovid run");
}

int run_grid(const GridOptions& options) {
  if (options.watch) return watch_grid(options);
  if (!options.build.empty()) {
    print_error("ovid: --build needs --watch\n");
    return 2;
  }
  auto file = read_configuration(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&file)) return unusable->exit_status;
  const auto& grid = std::get<config::Configuration>(file);
  for (const base::Finding& each : workers::program_warnings(options.kinds))
    print_error(fmt::format("ovid: warning: {}\n", each.text));
  std::optional<std::size_t> wanted;
  if (!options.terminal.empty()) {
    wanted = find_box(grid, options.terminal);
    if (!wanted) {
      print_error(fmt::format("ovid: {} has no box {}; expected one of {}\n", options.file,
                              options.terminal, names_of_boxes(grid)));
      return 2;
    }
  }
  if (const auto objections = security_objections(grid, options.file); !objections.empty())
    throw base::CannotStart(fmt::format("{}", fmt::join(objections, "\n")));
  const std::optional<WatcherLink> watcher = WatcherLink::inherit();
  Signals signals;  // before the resolver's threads, which inherit the signal mask
  LaunchPlan plan(options, grid);
  if (options.fresh && !delete_data(options, grid, plan)) return 2;
  const WatchMessage order =
      watcher ? watcher->offer(hashes_of_code(grid, options)) : WatchMessage::Start;
  if (order == WatchMessage::Kill) return 0;
  const bool is_spread = watcher && grid.is_service() && plan.has_remote_boxes();
  if (is_spread) watcher->send(WatchMessage::HasRemoteBoxes);
  const BoxProcesses::Plans plans = plan.initial();
  if (plans.empty()) throw base::CannotStart(options.file + " has no box on this machine");
  if (const int status = check_masters(options, plans); status != 0) return status;
  std::optional<std::size_t> terminal;
  for (std::size_t i = 0; i < plans.size() && !terminal; ++i)
    if (plans[i].reads && (!wanted || grid.boxes[*wanted].name == plans[i].name)) terminal = i;
  if (grid.is_service() && order == WatchMessage::Start) {
    if (!terminal) announce(grid, plans);
    print_error(plan.introduction(plans, watcher && !is_spread));
  }
  if (grid.is_service() && !terminal) ignore_terminal_in_background();
  BoxProcesses boxes(plans, terminal, options.restart, signals);
  if (grid.is_service()) boxes.follow([&plan] { return plan.changed(); });
  if (watcher) boxes.submit_to(*watcher);
  return boxes.run() ? 0 : 1;
}

}  // namespace ovid::app
