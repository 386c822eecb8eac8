#include "runtime/server/security/secrets.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>

#include <fmt/format.h>

#include "platform/os/file_stamp.hpp"
#include "platform/zeromq/connection.hpp"
#include "platform/zeromq/resolver.hpp"
#include "runtime/gateways/http/parser.hpp"
#include "runtime/server/security/certificate.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/security/node_keys.hpp"
#include "runtime/server/security/password_file.hpp"

namespace ovid::app {
namespace {

std::filesystem::path service_directory(const KeyLocation& location) {
  return std::filesystem::absolute(location.file).parent_path();
}

/// Collects distinct warnings, and the errors of steps that would end a real start.
struct Rehearsal {
  void warn(const std::string& text) {
    if (!text.empty() && std::ranges::count(warnings, text) == 0) warnings.push_back(text);
  }
  void attempt(const auto& step) try { step(); } catch (const std::runtime_error& error) {
    warn(error.what());
  }

  std::vector<std::string> warnings{};
};

/// Empty unless the box belongs on this host, and cannot listen there. No name is looked up, and a
/// port that is taken is no obstacle, because the box may be running.
std::string listen_obstacle(const std::string& listener, const config::Box& box,
                            const config::Endpoint& at) {
  if (!net::is_numeric_host(box.host) || !net::is_numeric_host(at.host)) return {};
  if (!net::can_listen_on(box.host)) return {};
  if (!net::can_listen_on(at.host))
    return fmt::format("{}: {} is not an address of this host", listener, at.host);
  if (net::is_subnet_broadcast({at.host, at.port}))
    return fmt::format("{}: {} is not a unicast address", listener, at.host);
  return {};
}

}  // namespace

gateways::Secrets gateway_secrets(const config::Configuration& service,
                                  const config::Gateway& gateway, const KeyLocation& location) {
  gateways::Secrets secrets;
  for (const std::string& file : password_files(gateway)) {
    const Password password = read_password(service_directory(location) / file);
    secrets.passwords.insert(secrets.passwords.end(), password.forms.begin(), password.forms.end());
    if (!password.warning.empty()) secrets.warnings.push_back(password.warning);
  }
  secrets.server_key = gateway_key(service, gateway, location);
  secrets.tls = gateways::load_tls(gateway, service_directory(location), read_key_text,
                                   gateways::Validity::now());
  return secrets;
}

std::string gateway_files_stamp(const config::Gateway& gateway, const KeyLocation& location) {
  std::string stamp;
  for (const auto& [key, path] : files_of(gateway)) {
    stamp += fmt::format("\n{} {}", key, path);
    // A pipe cannot be read a second time, so it never counts as changed.
    if (const auto file = stamp_of_file(service_directory(location) / path))
      stamp +=
          fmt::format(" {} {} {} {}", file->device, file->inode, file->size, file->changed.count());
  }
  return stamp;
}

std::vector<std::string> gateway_warnings(const config::Configuration& grid,
                                          const KeyLocation& location) {
  Rehearsal start;
  const std::filesystem::path directory = service_directory(location);
  for (const config::Gateway& gateway : grid.gateways) {
    if (gateway.protocol == "http" && !gateways::http::is_supported())
      start.warn(fmt::format("gateway {} needs an `ovid` with the feature `http`", gateway.name));
    // Unlike a box, this continues after the first file that cannot be used.
    for (const std::string& file : password_files(gateway))
      start.attempt([&] { start.warn(read_password(directory / file).warning); });
    start.attempt([&] { gateway_key(grid, gateway, location); });
    start.attempt([&] {
      const auto now = gateways::Validity::now();
      for (const auto& period : gateways::load_tls(gateway, directory, read_key_text, now).periods)
        start.warn(period.warning(now));
    });
    for (const std::string& file : {gateway.tls_key_file, gateway.tls_client_ca_file})
      if (!file.empty()) start.attempt([&] { read_key_text(directory / file); });
    for (const config::Box& box : grid.boxes)
      if (gateway.listen.contains(box.name))
        start.warn(listen_obstacle("gateway " + gateway.name, box, gateway.listen.at(box.name)));
  }
  return start.warnings;
}

std::vector<std::string> start_warnings(const config::Configuration& grid,
                                        const KeyLocation& location) {
  Rehearsal start{security_objections(grid, location.file)};
  NodeOptions node;
  node.box = {.grid = grid, .file = location.file, .key = location.key};
  if (const char* key = std::getenv("OVID_KEY"); key && location.key.empty()) node.box.key = key;
  for (; node.box.box < grid.boxes.size(); ++node.box.box)
    start.attempt([&] { with_node_keys(node); });
  for (const config::Box& box : grid.boxes)
    start.warn(listen_obstacle("box " + box.name, box,
                               box.bind.value_or(config::Endpoint{box.host, box.port})));
  for (const std::string& warning : gateway_warnings(grid, location)) start.warn(warning);
  return start.warnings;
}

}  // namespace ovid::app
