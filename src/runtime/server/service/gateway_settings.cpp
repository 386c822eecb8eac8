#include "runtime/server/service/gateway_settings.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "replication/cluster/layout/key_levels.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/service/service_reader.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/security/password_file.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {

void use_flat_names(config::Gateway& gateway, const config::Gateway& own) {
  const std::vector<GatewayFile> own_files = files_of(own);
  const auto flatten = [&own_files](std::string& path) {
    if (const std::string flat = flat_file_name(path);
        std::ranges::count(own_files, flat, &GatewayFile::path) > 0)
      path = flat;
  };
  for (const auto& [key, path] : config::kGatewayFiles) flatten(gateway.*path);
  for (std::string& path : gateway.other_password_files) flatten(path);
}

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
        gateway.announce.merge(earlier->announce);
        if (gateway.password_file.empty())
          gateway.other_password_files = earlier->other_password_files;
        for (const auto& [key, path] : config::kGatewayFiles)
          if ((gateway.*path).empty()) gateway.*path = (*earlier).*path;
      }
      *earlier = std::move(gateway);
    }
  return merged;
}

std::string file_objection(const std::vector<config::Configuration>& parsed, agent::Level level) {
  if (parsed.empty()) return "the boxes cannot parse this file; upgrade them first";
  const auto found = cluster::level_objections(config::keys_outside_agents(parsed[0].text), level);
  return found.empty() ? "" : found.front();
}

gateways::Sentinel::View sentinel_view(const config::Gateway& gateway,
                                       const config::Configuration& file,
                                       const cluster::Layout& layout, const cluster::Reports& up) {
  gateways::Sentinel::View view;
  std::string leader;
  std::set<std::string> up_names;
  std::set<std::string> followers;
  bool reaches_leader = false;
  for (const auto& [number, report] : up)
    if (!report.stopping) up_names.insert(layout.box_name(number));
  for (const auto& [group, plan] : layout.groups) {
    if (plan.agent != gateway.to || plan.slots.empty()) continue;
    const auto box = cluster::leader_of(up, group);
    if (box && cluster::covers(plan.slots, {0, 1})) leader = layout.box_name(*box);
    const auto reached =
        std::ranges::count_if(plan.boxes, [&](auto each) { return up.contains(each); });
    view.is_connected |= box || 2 * reached > std::ssize(plan.boxes);
    reaches_leader |= box.has_value();
    for (const cluster::BoxNumber each : plan.boxes)
      if (const auto* status = cluster::status_of(up, each, group); status && status->follows)
        followers.insert(layout.box_name(each));
  }
  view.misses_leader = !reaches_leader && !followers.empty();
  for (auto [name, address] : gateway.listen) {
    if (const config::Box* box = box_named(file, name); box && config::is_wildcard(address))
      address.host = box->host;
    if (gateway.announce.contains(name)) address = gateway.announce.at(name);
    view.members.push_back({name, address.host, std::to_string(address.port),
                            up_names.contains(name), name == leader,
                            !leader.empty() && followers.contains(name)});
  }
  return view;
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
    use_flat_names(gateway, *own);
    if (!gateway.requires_keys() || trust_keys_) {
      if (!own->server_key.empty()) gateway.server_key = own->server_key;
      gateway.keys.insert(gateway.keys.end(), own->keys.begin(), own->keys.end());
      gateway.has_key_list |= own->has_key_list;
    }
    if (gateway.password_file.empty()) gateway.other_password_files = own->other_password_files;
    for (const auto& [key, path] : config::kGatewayFiles) {
      if (!(gateway.*path).empty() || (own->*path).empty()) continue;
      gateway.*path = own->*path;
      warnings.push_back(fmt::format(
          fmt::runtime(path == &config::Gateway::password_file
                           ? "gateway {}: only the local file requires the password in {}"
                           : "gateway {}: only the local file requires TLS with {}"),
          gateway.name, gateway.*path));
    }
  }
  return warnings;
}

}  // namespace ovid::app
