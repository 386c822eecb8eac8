#pragma once
// Kubernetes manifests. Each box is a StatefulSet of one pod, so that it mounts only its own key,
// and any box can be removed without renaming another.

#include <cstddef>
#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// `kubectl apply` repeats an object in an annotation, which holds at most 256 KiB.
inline constexpr std::size_t kConfigMapCodeBytesMax = std::size_t{160} << 10;
/// The ConfigMaps of each release stay in the cluster's database until somebody deletes them.
inline constexpr std::size_t kPodCodeBytesMax = std::size_t{1} << 20;

bool fits_config_maps(const DeployedFiles& code);

/// The service file with the addresses and password files of the pods. Throws base::CannotStart if
/// one of its names is not valid in Kubernetes.
std::string with_pod_addresses(const config::Configuration& service);

/// For a service that has those addresses.
DeployedFiles kubernetes_files(const Deployment& deployment, const std::string& image,
                               int volume_gib);

}  // namespace ovid::app
