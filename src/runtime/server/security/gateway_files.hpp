#pragma once

// The files that a gateway names. Their paths are as written, and so relative to the service file.

#include <string>
#include <string_view>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::app {

inline constexpr std::string_view kPasswordFileKey = "password_file";

struct GatewayFile {
  std::string_view key;  ///< of the service file
  std::string path;
};

inline std::vector<std::string> password_files(const config::Gateway& gateway) {
  std::vector<std::string> paths = gateway.other_password_files;
  if (!gateway.password_file.empty()) paths.insert(paths.begin(), gateway.password_file);
  return paths;
}

inline std::vector<GatewayFile> files_of(const config::Gateway& gateway) {
  std::vector<GatewayFile> files;
  for (const auto& [key, path] : config::kGatewayFiles)
    if (!(gateway.*path).empty()) files.push_back({key, gateway.*path});
  for (const std::string& path : gateway.other_password_files)
    files.push_back({kPasswordFileKey, path});
  return files;
}

}  // namespace ovid::app
