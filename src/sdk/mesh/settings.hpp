#pragma once

// Checks the options of a library's node, and translates them for the loop and the links.

#include <map>
#include <optional>
#include <string>

#include "core/link/config.hpp"
#include "ovid/mesh.hpp"
#include "platform/zeromq/mesh_config.hpp"
#include "sdk/mesh/membership/membership.hpp"

namespace ovid::mesh {

struct Settings {
  net::MeshConfig mesh;
  link::Config links;
  std::map<int, std::string> addresses;          ///< Those of the members that the options name.
  std::optional<Membership::Config> membership;  ///< The configuration of an open mesh.
};

/// Throws std::invalid_argument for a bad option, and CannotStart if this machine cannot run the
/// node. It may wait for the lookup of the node's own host name, and of its peers' if its own
/// address is a loopback address.
Settings settings_of(const Options& options);

}  // namespace ovid::mesh
