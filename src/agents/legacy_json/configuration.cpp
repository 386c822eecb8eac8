#include <algorithm>
#include <set>

#include "agents/legacy_json/config/picture.hpp"
#include "agents/legacy_json/config/reader.hpp"
#include "agents/legacy_json/interface.hpp"
#include "platform/zeromq/now.hpp"
#include "platform/zeromq/resolver.hpp"

namespace ovid::compat {

std::variant<config::Configuration, std::vector<config::Mistake>> parse(
    std::string_view text, std::span<const config::AgentType> types,
    const config::Resolve& canonical_host, std::span<const config::Listener> masters,
    bool finds_aliases) {
  auto plain = config::read(text, types, canonical_host, masters);
  const auto* grid = std::get_if<config::Configuration>(&plain);
  std::set<std::uint16_t> ports;
  const auto has_own_port = [&](const config::Box& box) { return ports.insert(box.port).second; };
  if (!finds_aliases || (grid && std::ranges::all_of(grid->boxes, has_own_port))) return plain;

  const auto look_up = [&,
                        deadline = net::now() + std::chrono::seconds(1)](const std::string& host) {
    const auto known = canonical_host(host);
    if (known != host || net::now() >= deadline) return known;
    const net::Resolution found = net::resolve(host, deadline - net::now());
    return found.addresses.empty() ? known : found.addresses.front();
  };
  auto resolved = config::read(text, types, look_up, masters);
  const auto* merged = std::get_if<config::Configuration>(&resolved);
  return merged && (!grid || merged->boxes.size() < grid->boxes.size()) ? resolved : plain;
}

Plan plan_of(const config::Configuration& grid) {
  return {table_of(grid), dot_of(grid), svg_of(grid)};
}

}  // namespace ovid::compat
