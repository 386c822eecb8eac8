#include "app/commands/grid/grid_command.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <variant>

#include <fmt/format.h>

#include "app/cli/arguments.hpp"
#include "app/cli/results.hpp"
#include "app/commands/grid/box_processes.hpp"
#include "app/os/local_addresses.hpp"
#include "app/os/signals.hpp"
#include "app/runtime/box_agents.hpp"
#include "app/runtime/box_options.hpp"
#include "app/runtime/configuration_file.hpp"
#include "wiring/box/placement.hpp"

namespace ovid::app {
namespace {

constexpr int kMasterPortMax = 65535;

bool speaks_of_log(const std::string& typed) {
  const std::string option = usual_spelling(typed);
  return option.starts_with("--log") || option == "--debug";
}

std::vector<std::string> command_of(const GridOptions& options, const std::string& box,
                                    int master_port, bool reads) {
  std::vector<std::string> command{"ovid", "run", options.file, box};
  const auto& given = options.run_options;
  if (std::none_of(given.begin(), given.end(), speaks_of_log))
    command.insert(command.end(), {"--log-level", "error"});
  if (master_port > 0) command.insert(command.end(), {"--master", std::to_string(master_port)});
  if (!reads) command.emplace_back("--no-input");
  command.insert(command.end(), given.begin(), given.end());
  return command;
}

/// Box i has the i-th port for its master. Exit status; 0: all are free.
int check_masters(const GridOptions& options, const config::Configuration& grid,
                  const LocalAddresses& here) {
  if (options.master_port == 0) return 0;
  std::vector<int> ports;
  for (std::size_t i = 0; i < grid.boxes.size(); ++i)
    if (here.contains(grid.boxes[i].host))
      ports.push_back(options.master_port + static_cast<int>(i));
  if (!ports.empty() && ports.back() > kMasterPortMax) {
    print_error(fmt::format("ovid: --masters {}: the last box would need port {}\n",
                            options.master_port, ports.back()));
    return 2;
  }
  const auto again = read_configuration(options.file, options.kinds, ports);
  const auto* unusable = std::get_if<Unusable>(&again);
  return unusable ? unusable->exit_status : 0;
}

}  // namespace

void declare_grid_command(CLI::App& grid, GridOptions& options) {
  add_text(grid, "file", "FILE", options.file, "configuration file").required();
  add_text(grid, "--terminal", "BOX", options.terminal,
           "box that receives standard input (default: the first with an interactive agent)");
  add_integer(grid, "--masters", options.master_port, 0, kMasterPortMax,
              "box i listens for a lab master on this port + i; 0: disabled");
  add_flag(grid, "--restart", options.restart, "restart boxes that exit");
  add_texts(grid, "options", "OPTIONS", options.run_options,
            "options for each box, after --: see ovid run");
}

int run_grid(const GridOptions& options) {
  auto file = read_configuration(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&file)) return unusable->exit_status;
  const auto& grid = std::get<config::Configuration>(file);
  std::optional<std::size_t> wanted;
  if (!options.terminal.empty()) {
    wanted = find_box(grid, options.terminal);
    if (!wanted) {
      print_error(fmt::format("ovid: {} has no box {}; expected one of {}\n", options.file,
                              options.terminal, names_of_boxes(grid)));
      return 2;
    }
  }
  const LocalAddresses here;
  if (const int status = check_masters(options, grid, here); status != 0) return status;
  std::vector<BoxProcesses::Plan> plans;
  std::optional<std::size_t> terminal;
  for (std::size_t i = 0; i < grid.boxes.size(); ++i) {
    const config::Box& box = grid.boxes[i];
    if (!here.contains(box.host)) {
      print_error(fmt::format("ovid: {} belongs to another machine\n", box.name));
      continue;
    }
    const bool reads = !who_talk_to_person(options.kinds, grid, i).empty();
    if (reads && !terminal && (!wanted || *wanted == i)) terminal = plans.size();
    const int port = options.master_port > 0 ? options.master_port + static_cast<int>(i) : 0;
    const auto agents = box::agents_of(grid, i);
    const bool controls = std::any_of(agents.begin(), agents.end(), [&](config::PhysicalId id) {
      return kind_of(options.kinds, grid.agents.at(id)).controls_boxes;
    });
    plans.push_back({box.name, command_of(options, box.name, port, reads), reads, controls});
  }
  Signals signals;
  return BoxProcesses(plans, terminal, options.restart, signals).run() ? 0 : 1;
}

}  // namespace ovid::app
