#include "runtime/server/security/credentials.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include <fmt/format.h>

#include "platform/os/invocation.hpp"
#include "platform/zeromq/resolver.hpp"
#include "runtime/server/security/certificate.hpp"

namespace ovid::app {
namespace {

bool has_key(const std::vector<std::string>& keys, const std::string& key) {
  return std::ranges::count(keys, key) > 0;
}

std::string key_path(const config::Configuration& service, const KeyLocation& location) {
  if (!location.key.empty()) return location.key;
  const char* variable = std::getenv("OVID_KEY");
  return variable != nullptr && *variable != '\0' ? variable
                                                  : key_directory(service, location.file);
}

bool is_key_file(const std::string& path) {
  std::error_code ignored;
  return may_exist(path) && !std::filesystem::is_directory(path, ignored);
}

/// The secret certificates whose names start with `role`: "operator." before "operator-".
std::set<std::string, std::greater<>> secret_files(const std::string& directory, const char* role,
                                                   std::error_code& error) {
  std::set<std::string, std::greater<>> files;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error))
    if (entry.path().filename().string().starts_with(role) &&
        entry.path().extension() == kSecretSuffix)
      files.insert(entry.path());
  return files;
}

const char* credential_of(const config::Gateway& gateway) {
  if (gateway.protocol == "zmq") return "client keys";
  return gateway.protocol == "http" ? "token (password_file)" : "password";
}

}  // namespace

std::string key_directory(const config::Configuration& grid, const std::string& file) {
  const std::filesystem::path path(file);
  return path.parent_path() / ((grid.is_service() ? grid.name : path.stem().string()) + ".keys");
}

bool uses_keys(const config::Configuration& service) {
  if (!service.security.empty()) return service.security == "curve";
  return !service.operator_keys.empty() || !service.observer_keys.empty() ||
         std::ranges::any_of(service.boxes,
                             [](const config::Box& box) { return !box.keys.empty(); });
}

bool is_exposed(const config::Gateway& gateway) {
  return std::ranges::any_of(
      gateway.listen, [](const auto& each) { return !net::is_loopback_host(each.second.host); });
}

std::vector<std::string> security_objections(const config::Configuration& service,
                                             const std::string& file) {
  if (!service.is_service()) return {};
  std::vector<std::string> objections;
  const auto object = [&](const std::string& problem, bool may_opt_out) {
    objections.push_back(
        fmt::format("{}; run `{} keys {}`{}", problem, own_program(), shell_word(file),
                    may_opt_out ? ", or set security = \"none\" on a trusted network" : ""));
  };
  const bool keyed = uses_keys(service);
  const bool opted_out = service.security == "none";
  for (const config::Box& box : service.boxes) {
    const bool local =
        net::is_loopback_host(box.host) && (!box.bind || net::is_loopback_host(box.bind->host));
    if (keyed && box.keys.empty()) object(fmt::format("box {} has no key", box.name), false);
    if (!keyed && !opted_out && !local && objections.empty())
      object(fmt::format("box {} has a non-loopback address but no key", box.name), true);
  }
  if (keyed && !opted_out && service.operator_keys.empty())
    object("there is no operator key", false);
  if (!keyed && !opted_out && service.has_operator_list)
    object("`operators = []` admits no operator", true);
  for (const config::Gateway& gateway : service.gateways) {
    if (!keyed && !gateway.keys.empty())
      object(fmt::format("gateway {} has client keys, but the boxes use no keys", gateway.name),
             false);
    if (!opted_out && is_exposed(gateway) && !gateway.requires_keys() &&
        gateway.password_file.empty() && gateway.tls_client_ca_file.empty())
      object(fmt::format("gateway {} has a non-loopback address but no {}", gateway.name,
                         credential_of(gateway)),
             !keyed);
  }
  return objections;
}

std::optional<net::KeyPair> box_key(const config::Configuration& service, const std::string& box,
                                    const KeyLocation& location) {
  if (const auto objections = security_objections(service, location.file); !objections.empty())
    throw base::CannotStart(objections.front());
  if (!uses_keys(service)) return std::nullopt;
  const std::string path = key_path(service, location);
  const std::string current = is_key_file(path) ? path : box_stem(path, box) + kSecretSuffix;
  if (!may_exist(current))
    throw base::CannotStart(
        fmt::format("the secret key of box {} is not in {}; copy box-{}{} from where the keys "
                    "were generated, or use --key",
                    box, path, box, kSecretSuffix));
  const auto entry = std::ranges::find(service.boxes, box, &config::Box::name);
  for (const std::string& file : {current, box_stem(path, box) + kPreviousSuffix + kSecretSuffix}) {
    if (!may_exist(file)) continue;
    const net::KeyPair keys = read_key_pair(file);
    if (entry != service.boxes.end() && has_key(entry->keys, keys.public_key)) return keys;
  }
  throw base::CannotStart(
      fmt::format("{} does not match the key of box {} in {}", current, box, location.file));
}

std::optional<net::KeyPair> operator_key(const config::Configuration& service,
                                         const KeyLocation& location) {
  if (!uses_keys(service)) return std::nullopt;
  const std::string path = key_path(service, location);
  if (is_key_file(path)) return read_key_pair(path);
  std::error_code error;
  auto files = secret_files(path, "operator", error);
  if (files.empty()) {
    if (auto keys = observer_key(service, location)) return keys;
    files = secret_files(path, "observer", error);
  }
  if (files.empty())
    throw base::CannotStart(fmt::format(
        "no operator key in {}{}; copy operator{} from where `ovid keys` was run, or use --key",
        path, error ? ": " + error.message() : "", kSecretSuffix));
  for (const std::string& file : files)
    if (auto keys = read_key_pair(file); has_key(service.operator_keys, keys.public_key))
      return keys;
  return read_key_pair(*files.begin());  // the grid may know it although this file does not
}

std::optional<net::KeyPair> observer_key(const config::Configuration& service,
                                         const KeyLocation& location) {
  std::error_code ignored;
  for (const std::string& file : secret_files(key_path(service, location), "observer", ignored))
    if (auto keys = read_key_pair(file); has_key(service.observer_keys, keys.public_key))
      return keys;
  return std::nullopt;
}

std::optional<net::KeyPair> gateway_key(const config::Configuration& service,
                                        const config::Gateway& gateway,
                                        const KeyLocation& location) {
  if (gateway.server_key.empty()) return std::nullopt;
  std::string directory = key_path(service, location);
  if (is_key_file(directory)) directory = std::filesystem::absolute(directory).parent_path();
  for (const std::string& place : {directory, key_directory(service, location.file)}) {
    const std::string file = gateway_stem(place, gateway.name) + kSecretSuffix;
    if (!may_exist(file)) continue;
    if (auto keys = read_key_pair(file); keys.public_key == gateway.server_key) return keys;
    throw base::CannotStart(
        fmt::format("{} does not match the server_key of gateway {}", file, gateway.name));
  }
  throw base::CannotStart(fmt::format(
      "the secret server key is not in {}; copy gateway-{}{} from where `ovid keys` was run",
      directory, gateway.name, kSecretSuffix));
}

net::Member member_of(const config::Box& box) {
  return {box.name, {box.host, box.port}, box.keys};
}

std::vector<net::Member> members_of(const config::Configuration& service) {
  std::vector<net::Member> members;
  for (const config::Box& box : service.boxes) members.push_back(member_of(box));
  return members;
}

}  // namespace ovid::app
