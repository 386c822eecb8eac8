#pragma once

// Reads what a service's code needs on its hosts: `secrets`, `[environment]` and `[deploy]`.

#include "ovid/config/configuration.hpp"
#include "replication/config/service/section.hpp"

namespace ovid::config {

/// `file` is the top level of the service file. No message quotes a value that may be a secret.
void read_environment(const Section& file, Configuration& service, Complaints& complaints);
void read_deploy_settings(const Section& file, DeploySettings& settings, Complaints& complaints);

}  // namespace ovid::config
