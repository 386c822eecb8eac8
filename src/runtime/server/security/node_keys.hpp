#pragma once

// Keys for `ovid node` and JSON configurations. They have no place for public keys, so the
// certificates in a directory define the members.

#include <string>

#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// The grid with the public keys of this directory, or next to this file. Throws base::CannotStart.
config::Configuration with_public_keys(config::Configuration grid, const std::string& location);

/// `chosen`, or else the key directory of the JSON file if it exists; empty if there is neither.
std::string find_key_directory(const std::string& chosen, const std::string& file);

/// Loads the node's keys, also for a box of a service. Listening beyond loopback without any is an
/// error for such a box, and otherwise adds a warning. Throws base::CannotStart.
NodeOptions with_node_keys(NodeOptions options);

}  // namespace ovid::app
