#pragma once
// The files for instances of share/packaging/ovid@.service.

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// One directory per box and one for the exporter, each with a script that installs it on a host.
DeployedFiles systemd_files(const Deployment& deployment);

}  // namespace ovid::app
