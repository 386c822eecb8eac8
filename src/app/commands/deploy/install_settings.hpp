#pragma once
// Names the patches, overrides and other settings with which a JavaScript project installs its
// packages, and which its hosts would lack. Only the package managers interpret them.

#include <set>
#include <string>

#include "app/commands/deploy/deployment.hpp"
#include "app/commands/deploy/npm_project.hpp"

namespace ovid::app {

/// Returns the settings of the project and its workspace that the command `setup` does not apply in
/// this release, as phrases for a message. An empty command applies none.
std::set<std::string> dropped_install_settings(const NpmProject& project,
                                               const DeployedFiles& release,
                                               const std::string& setup);

}  // namespace ovid::app
