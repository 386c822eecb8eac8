#include "sdk/mesh/settings.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <stdexcept>
#include <type_traits>
#include <vector>

#include <fmt/format.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "core/base/ip_address.hpp"
#include "core/base/shown.hpp"
#include "core/wire/hello.hpp"
#include "platform/os/resources.hpp"
#include "platform/zeromq/curve.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/mesh_listener.hpp"
#include "platform/zeromq/resolver.hpp"
#include "sdk/mesh/bridge/bridge.hpp"

namespace ovid::mesh {
namespace {

template <typename Number>
void require_range(std::string_view name, Number value, std::type_identity_t<Number> min,
                   std::type_identity_t<Number> max) {
  if (value < min || value > max)
    throw std::invalid_argument(fmt::format("{} {} is not in {}..{}", name, value, min, max));
}

[[noreturn]] void refuse(std::string_view name, std::string_view value, std::string_view expected) {
  throw std::invalid_argument(
      fmt::format("invalid {} \"{}\"; expected {}", name, base::shown(value), expected));
}

std::string unicast_host(std::string_view name, const std::string& text) {
  const auto host = net::read_host(text);
  if (!host || base::is_multicast_or_broadcast(*host))
    refuse(name, text, "a host name or a unicast IP address");
  return *host;
}

net::Address unicast_address(const std::string& name, const std::string& text) {
  const auto address = net::read_host_and_port(text);
  if (!address) refuse(name, text, "HOST:PORT");
  return {unicast_host(name, address->host), address->port};
}

/// Returns the addresses of the other nodes of a fixed mesh, or those of the seeds.
std::vector<net::Address> set_addresses(Settings& settings, const Options& options) {
  net::MeshConfig& mesh = settings.mesh;
  // In an open mesh, base_port concerns only this node, and only if `peers` has no address for it.
  const int own_offset = options.peers.contains(options.id) ? 0 : options.id;
  const int offset_max = mesh.is_open ? own_offset : options.nodes - 1;
  require_range("base_port", options.base_port, 1, 65535 - offset_max);
  mesh.base_port = options.base_port;
  mesh.host = unicast_host("host", options.host);
  for (const auto& [id, text] : options.peers) {
    require_range("peers: id", id, 0, mesh.nodes - 1);
    mesh.elsewhere[{static_cast<std::uint16_t>(id)}] =
        unicast_address(fmt::format("peers[{}]", id), text);
  }
  std::vector<net::Address> others;
  std::map<net::Address, int> owners;
  for (base::NodeId id{0}; id.value < mesh.nodes; ++id.value) {  // NOLINT(*-loop-variable)
    if (mesh.is_open && id != mesh.self) continue;
    const net::Address address = net::address_of(mesh, id);
    settings.addresses[id.value] = net::text_of(address);
    if (id != mesh.self) others.push_back(address);
    if (const auto [owner, is_new] = owners.emplace(address, id.value); !is_new)
      throw std::invalid_argument(fmt::format("nodes {} and {} have the same address {}",
                                              owner->second, id.value, net::text_of(address)));
  }
  for (const std::string& seed : options.seeds)
    others.push_back(unicast_address(fmt::format("seeds[{}]", others.size()), seed));
  return others;
}

void set_bind(net::MeshConfig& mesh, const Options& options) {
  mesh.bind_option = "the option `bind`";
  if (options.bind.empty()) return;
  const auto given = net::read_host_and_port(options.bind).value_or(net::Address{options.bind});
  if (!net::read_host(given.host))
    refuse("bind", options.bind, "HOST or HOST:PORT, such as 0.0.0.0:3000");
  mesh.bind = {unicast_host("bind", given.host), given.port};
}

/// No error quotes a key, because a secret one may have been passed in the wrong place.
void set_keys(net::MeshConfig& mesh, const Options& options) {
  const std::vector<std::string>& keys = options.public_keys;
  if (options.secret_key.empty() && keys.empty()) return;
  mesh.key = net::key_pair_of(options.secret_key);
  if (!mesh.key) throw std::invalid_argument("secret_key is not 40 characters of Z85");
  if (mesh.is_open) {
    if (std::ranges::count(keys, mesh.key->public_key) == std::ssize(keys)) return;
    throw std::invalid_argument(
        "with seeds, all members share secret_key; leave public_keys empty");
  }
  if (std::ssize(keys) != options.nodes)
    throw std::invalid_argument(
        fmt::format("public_keys has {} entries; expected one for each of {} nodes", keys.size(),
                    options.nodes));
  for (base::NodeId id{0}; id.value < options.nodes; ++id.value) {  // NOLINT(*-loop-variable)
    if (!net::is_curve_key(keys[id.value]))
      throw std::invalid_argument(
          fmt::format("public_keys[{}] is not 40 characters of Z85", id.value));
    mesh.membership.members[id].keys = {keys[id.value]};
  }
  if (keys[mesh.self.value] != mesh.key->public_key)
    throw std::invalid_argument(
        fmt::format("secret_key does not belong to public_keys[{}]", options.id));
}

/// Decides without a lookup, so another name of this machine counts as another machine.
bool is_here(const std::string& host, const std::string& own_host) {
  return host == own_host || net::is_loopback_host(host) ||
         (net::is_numeric_host(host) && net::can_listen_on(host));
}

/// Returns an address whose host does not resolve to a nearby one.
std::optional<net::Address> find_remote(const std::vector<net::Address>& addresses,
                                        bool (*is_nearby)(const std::string& host)) {
  constexpr std::chrono::seconds kLookupTimeout{5};
  std::set<std::string> seen;
  for (const net::Address& address : addresses)
    if (seen.insert(address.host).second &&
        std::ranges::none_of(net::resolve(address.host, kLookupTimeout).addresses, is_nearby))
      return address;
  return std::nullopt;
}

/// The other members of an open mesh dial the address that this node announces.
void require_dialable(const std::string& own, const std::vector<net::Address>& seeds) {
  if (own == "0.0.0.0" || own == "::")
    refuse("host", own,
           "the address at which other members reach this node; use `bind` for the wildcard");
  if (!net::is_loopback_host(own)) return;
  if (const std::optional<net::Address> seed = find_remote(seeds, net::is_loopback_host))
    throw std::invalid_argument(fmt::format(
        "the seed {} is on a network whose members cannot reach this node at the loopback address "
        "{}; set `host` to an address of this machine on that network",
        net::text_of(*seed), own));
}

/// A node whose name resolves to a loopback address would wait for other hosts for ever.
void require_bind(const net::MeshConfig& mesh, const std::vector<net::Address>& others) {
  const std::string& listens_on = mesh.resolved.value().address.host;
  if (!net::listens_on_loopback_by_name(mesh, listens_on)) return;
  // The first seed of an open mesh knows no other host yet.
  const bool expects_hosts = mesh.is_open && listens_on == net::kDebianOwnAddress;
  if (expects_hosts || find_remote(others, net::can_listen_on))
    throw base::CannotStart(net::loopback_problem(mesh, listens_on) +
                            ", for example with \"0.0.0.0\"");
}

link::Config checked_links(const Settings& settings, const Options& options, int nodes_here) {
  const net::MeshConfig& mesh = settings.mesh;
  const auto silence_ms_max = wire::kAnnouncedSilenceMax.count();
  if (!wire::is_grid_name(options.grid))
    refuse("grid", options.grid, "up to 64 characters from A-Z a-z 0-9 . _ -");
  if (options.silence.count() != 0)
    require_range("silence (ms)", options.silence.count(), 20, silence_ms_max);
  link::Config links = links_of(options, nodes_here, settings.addresses.at(options.id));
  const bool is_loopback = mesh.is_open
                               ? net::is_loopback_host(net::address_of(mesh, mesh.self).host)
                               : net::is_loopback_host(mesh.host) && mesh.elsewhere.empty();
  if (options.silence_max.count() != 0)
    require_range("silence_max (ms)", options.silence_max.count(),
                  links.silence / std::chrono::milliseconds(1), silence_ms_max);
  else if (is_loopback)
    links.first_window_records = link::kLoopbackWindowRecords;
  else
    links.silence_max = link::kSilenceMax;
  // A network may slow down while a long body is on its way, and heartbeats wait behind that.
  links.long_bodies = links.silence_max == base::Duration{};
  return links;
}

Membership::Config membership_of(const Settings& settings, const Options& options,
                                 const std::vector<net::Address>& seeds) {
  Membership::Config config{.self = {.id = options.id,
                                     .address = settings.addresses.at(options.id),
                                     .grid = options.grid,
                                     .message_bytes_max = options.message_bytes_max}};
  for (const net::Address& seed : seeds) config.seeds.push_back(net::text_of(seed));
  config.is_here =
      [own = net::address_of(settings.mesh, settings.mesh.self).host](const std::string& text) {
        const std::optional<net::Address> address = net::read_host_and_port(text);
        return address && is_here(address->host, own);
      };
  return config;
}

/// libzmq aborts the process if it runs out of descriptors while it starts.
void require_descriptors(int nodes) {
  const auto limit = static_cast<int>(std::min(sysconf(_SC_OPEN_MAX), 1L << 30));
  const int needed = net::open_descriptors(limit) + app::descriptors_needed(nodes);
  if (needed > limit)
    throw base::CannotStart(fmt::format(
        "a grid of {} needs {} file descriptors, but the limit is {}; raise it with `ulimit -n`",
        nodes, needed, limit));
}

}  // namespace

Settings settings_of(const Options& options) {
  constexpr std::uint64_t kQueueBytesMax = std::uint64_t{64} << 30;
  constexpr std::size_t kMessageBytesLimit = std::size_t{1} << 30;
  require_range("nodes", id_count(options), 1, base::kNodesMax);
  require_range("id", options.id, 0, id_count(options) - 1);
  require_range("message_bytes_max", options.message_bytes_max, 1, kMessageBytesLimit);
  require_range("linger (ms)", options.linger.count(), 0, std::chrono::milliseconds::max().count());
  require_range<std::uint64_t>("outbox_bytes_max", options.outbox_bytes_max, kMessageBytesMax,
                               kQueueBytesMax);
  require_range<std::uint64_t>("inbox_bytes_max", options.inbox_bytes_max, kMessageBytesMax,
                               kQueueBytesMax);
  Settings settings;
  net::MeshConfig& mesh = settings.mesh;
  mesh.self = {static_cast<std::uint16_t>(options.id)};
  mesh.nodes = id_count(options);
  mesh.dynamic = mesh.is_open = !options.seeds.empty();
  const std::vector<net::Address> others = set_addresses(settings, options);
  set_bind(mesh, options);
  set_keys(mesh, options);
  const auto is_neighbour = [own = net::address_of(mesh, mesh.self).host](const auto& other) {
    return is_here(other.host, own);
  };
  const auto neighbours = mesh.is_open ? 0 : std::ranges::count_if(others, is_neighbour);
  settings.links = checked_links(settings, options, 1 + static_cast<int>(neighbours));
  if (mesh.is_open) {
    require_dialable(net::address_of(mesh, mesh.self).host, others);
    settings.membership = membership_of(settings, options, others);
  }
  require_descriptors(1 + static_cast<int>(others.size()));
  mesh.resolved = net::resolve_listen_address(mesh);
  require_bind(mesh, others);
  return settings;
}

}  // namespace ovid::mesh
