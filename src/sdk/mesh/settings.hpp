#pragma once

// Checks the options of a library's node, and translates them for the loop and the links.

#include "core/link/config.hpp"
#include "ovid/mesh.hpp"
#include "platform/zeromq/mesh_config.hpp"

namespace ovid::mesh {

struct Settings {
  net::MeshConfig mesh;
  link::Config links;
};

/// Throws std::invalid_argument for a bad option, and CannotStart if this machine cannot run the
/// node. It may wait for the lookup of the node's own host name.
Settings settings_of(const Options& options);

}  // namespace ovid::mesh
