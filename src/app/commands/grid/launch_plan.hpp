#pragma once
// Decides which processes `ovid grid` runs. For a service, that follows the applied file.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "app/commands/grid/box_processes.hpp"
#include "app/commands/grid/grid_command.hpp"
#include "app/commands/grid/local_hosts.hpp"

namespace ovid::app {

/// Borrows the options and the file.
class LaunchPlan {
 public:
  LaunchPlan(const GridOptions& options, const config::Configuration& file);

  /// The boxes to start with.
  BoxProcesses::Plans initial();
  /// Returns whether the file or the applied one has a box on another machine.
  bool has_remote_boxes();
  /// Returns lines with the URLs of these boxes' gateways, and with the place of any earlier data.
  /// `applies_file` says that the local file is about to be applied. Call initial() first.
  std::string introduction(const BoxProcesses::Plans& plans, bool applies_file) const;
  /// The local boxes of the applied file, if that has changed since the last call.
  std::optional<BoxProcesses::Plans> changed();

 private:
  std::optional<config::Configuration> read_applied();
  BoxProcesses::Plans plans_of(const config::Configuration& grid);
  std::vector<std::string> command_of(const BoxProcesses::Plan& box, bool quiet) const;

  const GridOptions& options_;
  const config::Configuration& file_;
  LocalHosts hosts_;
  std::string directory_;           // of a service's boxes; otherwise empty
  bool is_quiet_ = false;           // boxes log only errors, even if no agent is interactive
  std::string applied_;             // the text that was read last
  std::vector<std::string> ranks_;  // the file's boxes, then added ones; for master ports
  bool has_data_ = false;
  std::optional<std::vector<config::Gateway>> applied_gateways_;  // if they are not the file's
};

}  // namespace ovid::app
