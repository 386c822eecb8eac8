#include "sdk/mesh/settings.hpp"

#include <algorithm>
#include <stdexcept>
#include <type_traits>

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
#include "sdk/mesh/queues/batch.hpp"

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

void set_addresses(net::MeshConfig& mesh, const Options& options) {
  require_range("base_port", options.base_port, 1, 65536 - options.nodes);
  mesh.base_port = options.base_port;
  mesh.host = unicast_host("host", options.host);
  for (const auto& [id, text] : options.peers) {
    require_range("peers: id", id, 0, options.nodes - 1);
    const std::string name = fmt::format("peers[{}]", id);
    const auto address = net::read_host_and_port(text);
    if (!address) refuse(name, text, "HOST:PORT");
    mesh.elsewhere[{static_cast<std::uint16_t>(id)}] = {unicast_host(name, address->host),
                                                        address->port};
  }
  std::map<std::string, int> owners;
  for (base::NodeId id{0}; id.value < mesh.nodes; ++id.value) {
    const auto [owner, is_new] = owners.emplace(net::text_of(net::address_of(mesh, id)), id.value);
    if (!is_new)
      throw std::invalid_argument(fmt::format("nodes {} and {} have the same address {}",
                                              owner->second, id.value, owner->first));
  }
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
  if (std::ssize(keys) != options.nodes)
    throw std::invalid_argument(
        fmt::format("public_keys has {} entries; expected one for each of {} nodes", keys.size(),
                    options.nodes));
  for (base::NodeId id{0}; id.value < options.nodes; ++id.value) {
    if (!net::is_curve_key(keys[id.value]))
      throw std::invalid_argument(
          fmt::format("public_keys[{}] is not 40 characters of Z85", id.value));
    mesh.membership.members[id].keys = {keys[id.value]};
  }
  if (keys[mesh.self.value] != mesh.key->public_key)
    throw std::invalid_argument(
        fmt::format("secret_key does not belong to public_keys[{}]", options.id));
}

link::Config links_of(const net::MeshConfig& mesh, const Options& options) {
  constexpr int kSilenceMsMax = 60000;
  link::Config links = link::Config::for_grid(mesh.self, mesh.nodes, mesh.nodes);
  if (!wire::is_grid_name(options.grid))
    refuse("grid", options.grid, "up to 64 characters from A-Z a-z 0-9 . _ -");
  links.grid = options.grid;
  if (options.silence.count() != 0) {
    require_range("silence (ms)", options.silence.count(), 20, kSilenceMsMax);
    links.silence = options.silence;
    links.ping = links.silence / 2;
  }
  if (options.silence_max.count() != 0) {
    require_range("silence_max (ms)", options.silence_max.count(),
                  links.silence / std::chrono::milliseconds(1), kSilenceMsMax);
    links.silence_max = options.silence_max;
  } else if (net::is_loopback_host(mesh.host) && mesh.elsewhere.empty()) {
    links.first_window_records = link::kLoopbackWindowRecords;
  } else {
    links.silence_max = link::kSilenceMax;
  }
  // The queues stop a sender first, so the links never end a session for their own limit.
  links.unacked_bytes_max = options.outbox_bytes_max + 2 * cost_of(kMessageBytesMax);
  return links;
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
  require_range("nodes", options.nodes, 1, base::kNodesMax);
  require_range("id", options.id, 0, options.nodes - 1);
  require_range("linger (ms)", options.linger.count(), 0, std::chrono::milliseconds::max().count());
  require_range<std::uint64_t>("outbox_bytes_max", options.outbox_bytes_max, kMessageBytesMax,
                               kQueueBytesMax);
  require_range<std::uint64_t>("inbox_bytes_max", options.inbox_bytes_max, kMessageBytesMax,
                               kQueueBytesMax);
  net::MeshConfig mesh;
  mesh.self = {static_cast<std::uint16_t>(options.id)};
  mesh.nodes = options.nodes;
  set_addresses(mesh, options);
  set_keys(mesh, options);
  const link::Config links = links_of(mesh, options);
  require_descriptors(options.nodes);
  mesh.resolved = net::resolve_listen_address(mesh);
  return {mesh, links};
}

}  // namespace ovid::mesh
