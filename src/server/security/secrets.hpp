#pragma once

// The secrets that a box reads at its start, and the same reads for `ovid check`.

#include <string>
#include <vector>

#include "gateways/gateways.hpp"
#include "server/security/credentials.hpp"

namespace ovid::app {

/// Throws base::CannotStart for the first file that cannot be used.
gateways::Secrets gateway_secrets(const config::Configuration& service,
                                  const config::Gateway& gateway, const KeyLocation& location);

/// What would keep any box of the grid from starting on this host, and warnings about passwords.
std::vector<std::string> secret_warnings(const config::Configuration& grid,
                                         const KeyLocation& location);

}  // namespace ovid::app
