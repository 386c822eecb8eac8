#include "server/service/gateway_settings.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "config/box_reader.hpp"
#include "server/security/password_file.hpp"
#include "server/service/service_files.hpp"

namespace ovid::app {

std::vector<config::Gateway> applied_gateways(const std::vector<config::Configuration>& applied,
                                              const std::set<std::string>& agents) {
  std::vector<config::Gateway> merged;
  for (const config::Configuration& file : applied)
    for (config::Gateway gateway : file.gateways) {
      const auto earlier = std::ranges::find(merged, gateway.name, &config::Gateway::name);
      if (earlier == merged.end()) {
        merged.push_back(std::move(gateway));
        continue;
      }
      if (agents.contains(earlier->to) && !agents.contains(gateway.to)) continue;
      if (earlier->protocol == gateway.protocol) {
        gateway.listen.merge(earlier->listen);
        gateway.keys.insert(gateway.keys.end(), earlier->keys.begin(), earlier->keys.end());
        gateway.has_key_list |= earlier->has_key_list;
        if (gateway.password_file.empty()) gateway.password_file = earlier->password_file;
      }
      *earlier = std::move(gateway);
    }
  return merged;
}

LocalGatewaySettings::LocalGatewaySettings(std::string box, const std::filesystem::path& directory,
                                           bool trust_keys)
    : box_(std::move(box)),
      history_path_(directory / "applied-addresses"),
      trust_keys_(trust_keys) {
  std::ifstream file(history_path_);
  for (std::string line; std::getline(file, line);) history_.insert(line);
}

std::string LocalGatewaySettings::history_entry(const config::Gateway& gateway) const {
  return gateway.name + " " + config::address_text(gateway.listen.at(box_));
}

std::vector<std::string> LocalGatewaySettings::overlay(std::vector<config::Gateway>& gateways,
                                                       const config::Configuration& local) {
  std::vector<std::string> warnings;
  for (config::Gateway& gateway : gateways) {
    if (!gateway.listen.contains(box_)) continue;
    if (const std::string entry = history_entry(gateway); history_.insert(entry).second)
      std::ofstream(history_path_, std::ios::app) << entry << '\n';
    const config::Gateway* own = gateway_named(local, gateway.name);
    if (!own || own->protocol != gateway.protocol) continue;
    if (own->listen.contains(box_) && !history_.contains(history_entry(*own))) {
      const config::Endpoint applied = std::exchange(gateway.listen.at(box_), own->listen.at(box_));
      warnings.push_back(fmt::format("gateway {}: the local file overrides the address {} with {}",
                                     gateway.name, config::address_text(applied),
                                     config::address_text(own->listen.at(box_))));
    }
    // The same file in a pod, where secrets have no directories.
    if (own->password_file == flat_file_name(gateway.password_file))
      gateway.password_file = own->password_file;
    if (!gateway.requires_keys() || trust_keys_) {
      if (!own->server_key.empty()) gateway.server_key = own->server_key;
      gateway.keys.insert(gateway.keys.end(), own->keys.begin(), own->keys.end());
      gateway.has_key_list |= own->has_key_list;
    }
    if (gateway.password_file.empty() && !own->password_file.empty()) {
      gateway.password_file = own->password_file;
      warnings.push_back(fmt::format("gateway {}: only the local file requires the password in {}",
                                     gateway.name, gateway.password_file));
    }
  }
  return warnings;
}

}  // namespace ovid::app
