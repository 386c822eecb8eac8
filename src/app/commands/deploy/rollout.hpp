#pragma once

// Generates rollout.sh, which takes a release to the boxes one at a time. The script only acts:
// `ovid status --rollout` makes its decisions (runtime/operator/rollout.hpp).

#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// What the script needs to know of the workstation on which it was generated.
struct Workstation {
  std::string program;       ///< a shell word that starts this program in any directory
  std::string service_file;  ///< an absolute path
  std::string keys;          ///< the absolute path of the operator's key, or of its directory
};

/// The script takes the code from the directory of the first box.
DeployedFiles systemd_rollout(const Deployment& deployment, const Workstation& workstation);
/// Also returns a copy of the code, which the script tries in a pod with this image.
DeployedFiles kubernetes_rollout(const Deployment& deployment, const Workstation& workstation,
                                 const std::string& image, const DeployedFiles& manifests);

}  // namespace ovid::app
