#include "server/security/secrets.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>

#include "server/security/certificate.hpp"
#include "server/security/node_keys.hpp"
#include "server/security/password_file.hpp"

namespace ovid::app {
namespace {

std::filesystem::path service_directory(const KeyLocation& location) {
  return std::filesystem::absolute(location.file).parent_path();
}

Password gateway_password(const config::Gateway& gateway, const KeyLocation& location) {
  if (gateway.password_file.empty()) return {};
  return read_password(service_directory(location) / gateway.password_file);
}

}  // namespace

gateways::Secrets gateway_secrets(const config::Configuration& service,
                                  const config::Gateway& gateway, const KeyLocation& location) {
  const Password password = gateway_password(gateway, location);
  return {password.forms, gateway_key(service, gateway, location), password.warning,
          gateways::load_tls(gateway, service_directory(location), read_key_text)};
}

std::vector<std::string> secret_warnings(const config::Configuration& grid,
                                         const KeyLocation& location) {
  std::vector<std::string> warnings = security_objections(grid, location.file);
  const auto warn = [&warnings](const std::string& text) {
    if (!text.empty() && std::ranges::count(warnings, text) == 0) warnings.push_back(text);
  };
  const auto attempt = [&warn](const auto& read) {
    try {
      read();
    } catch (const std::runtime_error& error) {
      warn(error.what());
    }
  };
  NodeOptions node;
  node.box = {.grid = grid, .file = location.file, .key = location.key};
  if (const char* key = std::getenv("OVID_KEY"); key && location.key.empty()) node.box.key = key;
  for (; node.box.box < grid.boxes.size(); ++node.box.box) attempt([&] { with_node_keys(node); });
  const std::filesystem::path directory = service_directory(location);
  for (const config::Gateway& gateway : grid.gateways) {
    // Unlike a box, this continues after the first file that cannot be used.
    attempt([&] { warn(gateway_password(gateway, location).warning); });
    attempt([&] { gateway_key(grid, gateway, location); });
    attempt([&] { gateways::load_tls(gateway, directory, read_key_text); });
    for (const std::string& file : {gateway.tls_key_file, gateway.tls_client_ca_file})
      if (!file.empty()) attempt([&] { read_key_text(directory / file); });
  }
  return warnings;
}

}  // namespace ovid::app
