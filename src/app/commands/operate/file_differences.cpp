#include "app/commands/operate/file_differences.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "replication/config/box_reader.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

void compare_keys(const std::string& owner, const std::vector<std::string>& from,
                  const std::vector<std::string>& to, std::vector<std::string>& steps) {
  for (const std::string& key : to)
    if (std::ranges::count(from, key) == 0)
      steps.push_back(fmt::format("{}: add key {}", owner, key));
  for (const std::string& key : from)
    if (std::ranges::count(to, key) == 0)
      steps.push_back(fmt::format("{}: remove key {}", owner, key));
}

bool is_open(const config::Gateway& gateway) {
  return !gateway.listen.empty() && !gateway.requires_keys() && gateway.password_file.empty() &&
         gateway.tls_client_ca_file.empty();
}

void compare_gateways(const config::Gateway& from, const config::Gateway& to,
                      std::vector<std::string>& steps) {
  const std::string owner = "gateway " + to.name;
  if (from.protocol != to.protocol || from.to != to.to)
    steps.push_back(fmt::format("{}: serve {} over {}", owner, to.to, to.protocol));
  for (const auto& [box, address] : to.listen)
    if (!from.listen.contains(box) || from.listen.at(box) != address)
      steps.push_back(
          fmt::format("{}: listen on {} in box {}", owner, config::address_text(address), box));
  for (const auto& [box, address] : from.listen)
    if (!to.listen.contains(box)) steps.push_back(fmt::format("{}: close in box {}", owner, box));
  compare_keys(owner, from.keys, to.keys, steps);
  if (from.server_key != to.server_key)
    steps.push_back(owner + (to.server_key.empty()
                                 ? ": stop using its own server key"
                                 : ": clients must use the server key " + to.server_key));
  const std::string secret = to.protocol == "http" ? "token" : "password";
  if (const std::vector<std::string> files = password_files(to); files != password_files(from))
    steps.push_back(files.empty() ? fmt::format("{}: stop requiring a {}", owner, secret)
                                  : fmt::format("{}: require the {} in {}", owner, secret,
                                                fmt::join(files, " or ")));
  if (from.tls_cert_file != to.tls_cert_file || from.tls_key_file != to.tls_key_file)
    steps.push_back(owner + (to.tls_cert_file.empty() ? ": stop using TLS"
                                                      : ": require TLS, with " + to.tls_cert_file +
                                                            " and " + to.tls_key_file));
  if (from.tls_client_ca_file != to.tls_client_ca_file)
    steps.push_back(owner + (to.tls_client_ca_file.empty()
                                 ? ": stop requiring client certificates"
                                 : ": require client certificates from " + to.tls_client_ca_file));
  if (from.announce != to.announce) steps.push_back(owner + ": announce other addresses");
  if (from.not_yet_status != to.not_yet_status)
    steps.push_back(
        fmt::format("{}: reply {} if a query has no result yet", owner, to.not_yet_status));
  if (from.splits_commands != to.splits_commands)
    steps.push_back(owner + (to.splits_commands ? ": split" : ": stop splitting") +
                    " commands on several slots");
  if (to.requires_keys() && to.keys.empty() && (!from.requires_keys() || !from.keys.empty()))
    steps.push_back(owner + ": admit nobody");
  if (is_open(to) && (!is_open(from) || (is_exposed(to) && !is_exposed(from))))
    steps.push_back(fmt::format("{}: open to any client on {}, without authentication", owner,
                                is_exposed(to) ? "the network" : "loopback"));
}

/// A value is never shown, because a user may have put a secret there by mistake.
void compare_variables(const config::Configuration& from, const config::Configuration& to,
                       std::vector<std::string>& steps) {
  const auto add = [&steps](const char* change, const std::string& name) {
    steps.push_back(fmt::format("{} {} at the next start of each box", change, name));
  };
  for (const auto& [name, value] : to.environment)
    if (!from.environment.contains(name))
      add("set the variable", name);
    else if (from.environment.at(name) != value)
      add("change the variable", name);
  for (const auto& [name, value] : from.environment)
    if (!to.environment.contains(name)) add("remove the variable", name);
  for (const std::string& name : to.secrets)
    if (std::ranges::count(from.secrets, name) == 0) add("require the secret", name);
  for (const std::string& name : from.secrets)
    if (std::ranges::count(to.secrets, name) == 0) add("stop requiring the secret", name);
}

}  // namespace

std::vector<std::string> file_differences(const config::Configuration& from,
                                          const config::Configuration& to) {
  std::vector<std::string> steps;
  for (const config::Box& box : to.boxes) {
    const config::Box* old = box_named(from, box.name);
    if (!old) continue;
    if (old->host != box.host || old->port != box.port)
      steps.push_back(fmt::format("box {}: change the address to {}", box.name,
                                  config::address_text({box.host, box.port})));
    if (old->bind != box.bind)
      steps.push_back(fmt::format("box {}: change the bind address at its next start", box.name));
    compare_keys("box " + box.name, old->keys, box.keys, steps);
  }
  compare_keys("operators", from.operator_keys, to.operator_keys, steps);
  if (uses_keys(from) && !uses_keys(to))
    steps.emplace_back("open the boxes to any operator and any peer, without authentication");
  compare_keys("observers", from.observer_keys, to.observer_keys, steps);
  for (const config::Gateway& gateway : to.gateways) {
    const config::Gateway* old = gateway_named(from, gateway.name);
    compare_gateways(old ? *old : config::Gateway{}, gateway, steps);
  }
  for (const config::Gateway& gateway : from.gateways)
    if (!gateway_named(to, gateway.name)) steps.push_back("remove gateway " + gateway.name);
  compare_variables(from, to, steps);
  return steps;
}

}  // namespace ovid::app
