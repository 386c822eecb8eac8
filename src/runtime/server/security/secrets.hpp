#pragma once

// The secrets that a box reads at its start, and a rehearsal of that start for `ovid check`.

#include <string>
#include <vector>

#include "runtime/gateways/gateways.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {

/// Throws base::CannotStart for the first file that cannot be used.
gateways::Secrets gateway_secrets(const config::Configuration& service,
                                  const config::Gateway& gateway, const KeyLocation& location);

/// Returns a text that changes when the gateway names other password or TLS files, or when one of
/// them is written, replaced or removed. It follows symbolic links, and reads no file.
std::string gateway_files_stamp(const config::Gateway& gateway, const KeyLocation& location);

/// What would keep a gateway from opening with the files of this host, and warnings about its
/// password and certificates.
std::vector<std::string> gateway_warnings(const config::Configuration& grid,
                                          const KeyLocation& location);

/// What would keep any box of the grid from starting on this host, and gateway_warnings().
std::vector<std::string> start_warnings(const config::Configuration& grid,
                                        const KeyLocation& location);

}  // namespace ovid::app
