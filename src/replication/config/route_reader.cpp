#include "replication/config/route_reader.hpp"

#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

constexpr int kAgentsNamedMax = 5;

/// Those with the nearest ids, because an id is mistyped more often than made up.
std::string agents_near(int id, const std::map<PhysicalId, int>& agents) {
  auto first = agents.lower_bound({static_cast<std::uint16_t>(id)});
  auto end = first;
  for (int named = 0; named < kAgentsNamedMax; ++named) {
    const bool more_below = first != agents.begin();
    const bool more_above = end != agents.end();
    if (more_below && (!more_above || id - std::prev(first)->first.value < end->first.value - id))
      --first;
    else if (more_above)
      ++end;
  }
  if (first == end) return "an agent of this file";
  std::vector<std::string> ids;
  for (auto each = first; each != end; ++each) ids.push_back(std::to_string(each->first.value));
  const bool all = first == agents.begin() && end == agents.end();
  return (all ? "" : "an agent of this file, such as ") + either_of(ids);
}

class RouteReader {
 public:
  RouteReader(const std::map<PhysicalId, int>& agents, Complaints& complaints)
      : agents_(agents), complaints_(complaints) {}

  /// One virtual id, perhaps not for the first time.
  void read(const Json& route) {
    const std::string key = "routes." + route.key;
    const auto id = read_id(route.key);
    if (!id)
      complaints_.add(route.line, key, "invalid virtual id", "0 to 65535, without leading zeros");
    const auto to = id ? std::optional(VirtualId{*id}) : std::nullopt;
    if (route.kind != Json::Kind::List) return read_targets(route, to, key);
    if (route.items.empty()) complain_about_nobody(route, key);
    for (const Json& each : route.items) read_targets(each, to, key);
  }

  Routes result() && { return std::move(routes_); }

 private:
  void complain_about_nobody(const Json& value, const std::string& key) {
    complaints_.add(value.line, key, "empty route", R"({"<agent>": <port>})");
  }

  /// Without `to`, only to complain.
  void read_targets(const Json& targets, std::optional<VirtualId> to, const std::string& key) {
    if (targets.kind != Json::Kind::Object)
      return complaints_.add_unfit(targets, key, R"({"<agent>": <port>}, or a list of these)");
    if (targets.items.empty()) complain_about_nobody(targets, key);
    for (const Json* each : complaints_.members(targets, key + ".")) {
      const auto agent = read_agent(*each, key);
      const auto port = read_port(*each, key);
      if (to && agent && port) add(*each, *to, {*agent, *port}, key);
    }
  }

  std::optional<PhysicalId> read_agent(const Json& target, const std::string& key) {
    const auto id = read_id(target.key);
    if (id && agents_.contains({*id})) return PhysicalId{*id};
    const int near = base::read_integer(target.key, 0, kIdMax).value_or(0);
    complaints_.add(target.line, key, "unknown agent " + base::shown(target.key),
                    agents_near(near, agents_));
    return std::nullopt;
  }

  std::optional<std::uint16_t> read_port(const Json& target, const std::string& key) {
    if (target.whole && *target.whole >= 0 && *target.whole <= kIdMax)
      return static_cast<std::uint16_t>(*target.whole);
    complaints_.add_unfit(target, key + "." + target.key, "a port, 0 to 65535");
    return std::nullopt;
  }

  void add(const Json& said, VirtualId to, Target target, const std::string& key) {
    const auto [first, is_new] = lines_.emplace(std::pair(to, target), said.line);
    if (is_new) return routes_[to].push_back(target);
    complaints_.add(said.line, key,
                    fmt::format("port {} of agent {} is already on line {}", target.port,
                                target.agent.value, first->second),
                    "each target once");
  }

  const std::map<PhysicalId, int>& agents_;
  Complaints& complaints_;
  Routes routes_;
  std::map<std::pair<VirtualId, Target>, int> lines_;
};

}  // namespace

std::optional<std::uint16_t> read_id(std::string_view text) {
  const auto id = base::read_integer(text, 0, kIdMax);
  if (!id || std::to_string(*id) != text) return std::nullopt;
  return static_cast<std::uint16_t>(*id);
}

Routes read_routes(const Json& routes, const std::map<PhysicalId, int>& agents,
                   Complaints& complaints) {
  RouteReader reader(agents, complaints);
  for (const Json& each : routes.items) reader.read(each);
  return std::move(reader).result();
}

}  // namespace ovid::config
