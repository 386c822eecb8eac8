#pragma once
// The input and output of the generators of `ovid deploy`, which do no I/O.

#include <map>
#include <string>

#include "ovid/config/configuration.hpp"
#include "server/security/certificate.hpp"
#include "server/security/credentials.hpp"

namespace ovid::app {

/// Contents by relative path.
using DeployedFiles = std::map<std::string, std::string>;

struct Deployment {
  config::Configuration service;
  /// For every box: its own key and its gateways' passwords, relative to the service file.
  std::map<std::string, DeployedFiles> secrets{};
};

/// Where a box looks for its key by default.
inline std::string deployed_key_path(const config::Configuration& service, const std::string& box) {
  return box_stem(key_directory(service, ""), box) + kSecretSuffix;
}

}  // namespace ovid::app
