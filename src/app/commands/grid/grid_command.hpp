#pragma once
// `ovid grid`: starts all boxes of a configuration that belong to this machine.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct GridOptions {
  std::string file;
  std::string terminal;  ///< the box that gets what is typed; empty: the first whose agent wants it
  int master_port = 0;   ///< of the first box; the others have the next ones; 0: none
  bool restart = false;
  bool watch = false;
  std::string build;  ///< a shell command for `watch`; may be empty
  bool fresh = false;
  std::vector<std::string> run_options;  ///< for each `ovid run`
  AgentKinds kinds{};
};

void declare_grid_command(CLI::App& grid, GridOptions& options);

/// Until SIGTERM or SIGINT, or until the box at the terminal ends by itself. Exit status: 0; 1 if a
/// box has failed; that of `ovid check` if the file cannot be used.
int run_grid(const GridOptions& options);

}  // namespace ovid::app
