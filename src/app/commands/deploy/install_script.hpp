#pragma once
// The script that installs one box on its host: its release, its settings and its unit's drop-ins.

#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// Returns install.sh, which expects the code and these `settings` in the directory `etc` beside
/// it. The settings are the files that belong beside the service file, and that file itself.
std::string install_script(const Deployment& deployment, const std::string& box,
                           const DeployedFiles& settings);

/// Returns the shell function `sets_secret DIRECTORY NAME`. It succeeds if the files in that
/// directory of a box give the secret a value that is not empty.
std::string sets_secret_function();

}  // namespace ovid::app
