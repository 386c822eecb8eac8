#pragma once
// Kubernetes manifests. Each box is a StatefulSet of one pod, so that it mounts only its own key,
// and any box can be removed without renaming another.

#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// The service file with the addresses and password files of the pods. Throws base::CannotStart if
/// one of its names is not valid in Kubernetes.
std::string with_pod_addresses(const config::Configuration& service);

/// For a service that has those addresses.
DeployedFiles kubernetes_files(const Deployment& deployment, const std::string& image,
                               int volume_gib);

/// Returns the words after `kubectl` that apply these files. They choose a server-side apply if an
/// object that cannot be split is too large for a client-side one.
std::string apply_command(const DeployedFiles& manifests);

}  // namespace ovid::app
