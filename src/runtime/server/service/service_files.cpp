#include "runtime/server/service/service_files.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "platform/os/files.hpp"
#include "replication/config/box_reader.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/options/file_advice.hpp"

namespace ovid::app {

config::Configuration load_service(const std::string& path) {
  constexpr std::size_t kServiceFileBytesMax = std::size_t{64} << 20;
  std::string text;
  const std::string error = read_file(path, text, kServiceFileBytesMax);
  const std::string advice = file_advice(path, text);
  if (!error.empty())
    throw base::CannotStart(advice.empty() ? fmt::format("cannot read {}: {}", path, error)
                                           : advice);
  text = as_utf8(text);
  ParsedFile parsed = parse_service(text);
  if (auto* service = std::get_if<config::Configuration>(&parsed)) return std::move(*service);
  if (!advice.empty()) throw base::CannotStart(advice);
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

cluster::Layout with_hosts(cluster::Layout layout) {
  std::vector<std::string> texts = layout.earlier_files;
  texts.push_back(layout.spec.file);
  layout.spec.hosts.clear();
  for (const config::Configuration& file : parse_applied(texts))
    for (const config::Box& box : file.boxes) layout.spec.hosts[box.name] = config::machine_of(box);
  return layout;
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

}  // namespace ovid::app
