#pragma once

// The service files that a box or a command works with: its local one, and those that were applied
// to the grid. Agent types are not checked here.

#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::app {

/// Throws base::CannotStart with all errors of the file.
config::Configuration load_service(const std::string& path);

/// Skips texts that this version cannot parse.
std::vector<config::Configuration> parse_applied(const std::vector<std::string>& texts);

/// Takes the hosts of the boxes from the applied files, since an earlier release records none.
cluster::Layout with_hosts(cluster::Layout layout);

/// Null if there is none.
const config::Box* box_named(const config::Configuration& service, const std::string& name);
const config::Gateway* gateway_named(const config::Configuration& service, const std::string& name);

}  // namespace ovid::app
