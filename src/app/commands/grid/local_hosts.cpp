#include "app/commands/grid/local_hosts.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>
#include <poll.h>

#include "platform/cli/results.hpp"
#include "platform/os/local_addresses.hpp"
#include "platform/zeromq/now.hpp"
#include "platform/zeromq/resolver.hpp"

namespace ovid::app {
namespace {

/// Longer than the 5 s after which glibc asks its second name server.
constexpr std::chrono::seconds kLocalLookupMax{6};

std::map<std::string, net::Resolution> resolve_box_hosts(const config::Configuration& grid) {
  std::set<std::string> hosts;
  for (const config::Box& box : grid.boxes) hosts.insert(box.host);
  std::map<std::string, net::Resolution> resolved;
  net::Resolver resolver;
  for (const std::string& host : hosts)
    if (net::is_numeric_host(host))
      resolved[host].addresses = {host};
    else
      resolver.look_up(host);
  const base::Time deadline = net::now() + kLocalLookupMax;
  while (resolved.size() < hosts.size() && net::now() < deadline) {
    pollfd results{resolver.descriptor(), POLLIN, 0};
    if (poll(&results, 1, 100) > 0) resolved.merge(resolver.take());
  }
  return resolved;
}

}  // namespace

std::vector<std::size_t> LocalHosts::local_boxes(const config::Configuration& grid) {
  auto resolved = resolve_box_hosts(grid);
  const LocalAddresses here;
  std::vector<std::size_t> local;
  for (std::size_t i = 0; i < grid.boxes.size(); ++i) {
    const config::Box& box = grid.boxes[i];
    const std::vector<std::string>& addresses = resolved[box.host].addresses;
    if (std::ranges::any_of(addresses, [&](const auto& each) { return here.contains(each); }))
      local.push_back(i);
    else if (!reported_.insert(box.name).second)
      continue;
    else if (addresses.empty())
      print_error(fmt::format("ovid: not starting {}: cannot resolve {}\n", box.name, box.host));
    else
      print_error(fmt::format("ovid: {} belongs to another machine\n", box.name));
  }
  return local;
}

}  // namespace ovid::app
