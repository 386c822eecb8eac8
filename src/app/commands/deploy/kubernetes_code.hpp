#pragma once
// Packs the code of a release into ConfigMaps, from which each pod makes its own copy.

#include <cstddef>
#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// Each StatefulSet lists all paths of the code twice.
inline constexpr std::size_t kPodPathBytesMax = std::size_t{80} << 10;
/// The ConfigMaps of each release stay in the cluster's database until somebody deletes them.
/// This is also what one ConfigMap holds, so any file within this limit fits.
inline constexpr std::size_t kPodCodeBytesMax = std::size_t{1} << 20;

bool fits_config_maps(const DeployedFiles& code);

/// The parts of the manifests that give pods their code. All are empty if there is no code.
struct PackedCode {
  std::string config_maps;
  std::string init_container;
  std::string mount;    ///< The last mount of the box's container.
  std::string volumes;  ///< The last sources of the volume `config`, and the volume of the copy.
};

/// `image` is a YAML string. Throws base::CannotStart if a ConfigMap cannot hold one of the paths.
PackedCode pack_code(const Deployment& deployment, const std::string& image);

}  // namespace ovid::app
