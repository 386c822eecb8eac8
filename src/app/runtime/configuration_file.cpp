#include "app/runtime/configuration_file.hpp"

#include <cstdint>
#include <optional>

#include <fmt/format.h>

#include "app/cli/results.hpp"
#include "app/os/files.hpp"
#include "app/os/host_address.hpp"
#include "app/runtime/box_agents.hpp"
#include "wiring/config/reader.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kFileBytesMax = 64 << 20;  // far beyond any configuration

}  // namespace

std::variant<config::Configuration, Unusable> read_configuration(
    const std::string& path, const AgentKinds& kinds, const std::vector<int>& master_ports) {
  std::string bytes;
  if (const std::string error = read_file(path, bytes, kFileBytesMax); !error.empty()) {
    print_error(fmt::format("ovid: cannot read {}: {}\n", path, error));
    return Unusable{2};
  }
  std::vector<config::Listener> masters;
  for (const int port : master_ports)
    masters.push_back({"127.0.0.1", static_cast<std::uint16_t>(port)});
  auto result = config::read(bytes, types_of(kinds), address_of, masters);
  if (auto* configuration = std::get_if<config::Configuration>(&result))
    return std::move(*configuration);
  for (const config::Mistake& each : std::get<std::vector<config::Mistake>>(result))
    print_error(config::text_of(each, path) + "\n");
  return Unusable{1};
}

}  // namespace ovid::app
