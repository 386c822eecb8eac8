#include "app/service/service_files.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "app/os/files.hpp"
#include "app/runtime/configuration_file.hpp"
#include "core/base/cannot_start.hpp"

namespace ovid::app {

config::Configuration load_service(const std::string& path) {
  constexpr std::size_t kServiceFileBytesMax = std::size_t{64} << 20;
  std::string text;
  if (const std::string error = read_file(path, text, kServiceFileBytesMax); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", path, error));
  ParsedFile parsed = parse_service(text);
  if (auto* service = std::get_if<config::Configuration>(&parsed)) return std::move(*service);
  if (path.ends_with(".json") || text.starts_with('{'))
    throw base::CannotStart(path + " is a JSON configuration; expected a service file (TOML)");
  std::vector<std::string> errors;
  for (const config::Mistake& each : std::get<std::vector<config::Mistake>>(parsed))
    errors.push_back(config::text_of(each, path));
  throw base::CannotStart(fmt::format("{}", fmt::join(errors, "\n")));
}

std::vector<config::Configuration> parse_applied(const std::vector<std::string>& texts) {
  std::vector<config::Configuration> files;
  for (const std::string& text : texts) {
    ParsedFile parsed = parse_service(text);
    if (auto* file = std::get_if<config::Configuration>(&parsed)) files.push_back(std::move(*file));
  }
  return files;
}

const config::Box* box_named(const config::Configuration& service, const std::string& name) {
  const auto found = std::ranges::find(service.boxes, name, &config::Box::name);
  return found == service.boxes.end() ? nullptr : &*found;
}

const config::Gateway* gateway_named(const config::Configuration& service,
                                     const std::string& name) {
  const auto found = std::ranges::find(service.gateways, name, &config::Gateway::name);
  return found == service.gateways.end() ? nullptr : &*found;
}

std::vector<config::Gateway> gateways_in_force(const config::Configuration& local,
                                               const std::vector<config::Configuration>& applied,
                                               bool trust_local_keys) {
  std::map<std::string, config::Gateway> merged;
  for (const config::Configuration& file : applied)
    for (config::Gateway gateway : file.gateways) {
      config::Gateway& earlier = merged[gateway.name];
      if (earlier.protocol == gateway.protocol) {
        gateway.listen.merge(earlier.listen);
        gateway.keys.insert(gateway.keys.end(), earlier.keys.begin(), earlier.keys.end());
        if (gateway.password_file.empty()) gateway.password_file = earlier.password_file;
      }
      earlier = std::move(gateway);
    }
  std::vector<config::Gateway> gateways;
  for (const auto& [name, applied_gateway] : merged) {
    config::Gateway& gateway = gateways.emplace_back(applied_gateway);
    const config::Gateway* own = gateway_named(local, name);
    if (!own || own->protocol != gateway.protocol) continue;
    for (auto& [box, address] : gateway.listen)
      if (own->listen.contains(box)) address = own->listen.at(box);
    if (gateway.keys.empty() || trust_local_keys)
      gateway.keys.insert(gateway.keys.end(), own->keys.begin(), own->keys.end());
    if (!own->password_file.empty()) gateway.password_file = own->password_file;
  }
  return gateways;
}

}  // namespace ovid::app
