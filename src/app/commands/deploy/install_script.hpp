#pragma once
// The script that installs one box on its host: its release, its settings and its unit's drop-ins.

#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// Returns install.sh, which expects the code and these `settings` in the directory `etc` beside
/// it. The settings are the files that belong beside the service file, and that file itself.
std::string install_script(const Deployment& deployment, const std::string& box,
                           const DeployedFiles& settings);

}  // namespace ovid::app
