#include "app/runtime/node_store.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <poll.h>

#include "core/base/cannot_start.hpp"
#include "drivers/net/connection.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds kWaitMax = 5s;
constexpr std::chrono::milliseconds kGlanceEvery = 10ms;

std::string names_of(const std::vector<node::Hosted>& agents) {
  std::string names;
  for (const node::Hosted& each : agents) names += (names.empty() ? "" : ",") + each.name;
  return names;
}

/// The first port of the node that is taken.
std::string taken_port(const NodeOptions& options) {
  const net::Address mesh = net::address_of(options.mesh, options.mesh.self);
  if (net::is_port_taken(mesh))
    return fmt::format("mesh port {} on {} is taken", mesh.port, mesh.host);
  if (options.door.port != 0 && net::is_port_taken({options.door.host, options.door.port}))
    return fmt::format("master port {} on {} is taken", options.door.port, options.door.host);
  return {};
}

}  // namespace

bool Predecessor::gives_way(const std::function<std::string()>& obstacle) {
  for (bool told = false;; told = true) {
    const std::string what = obstacle();
    if (what.empty()) return true;
    if (waited_ >= kWaitMax) throw base::CannotStart(what);
    if (!told)
      stream_.tell(observe::OptionRemark{
          fmt::format("{}; waiting up to {} s", what,
                      std::chrono::ceil<std::chrono::seconds>(kWaitMax - waited_).count())});
    pollfd signal{signals_.descriptor(), POLLIN, 0};
    if (poll(&signal, 1, static_cast<int>(kGlanceEvery.count())) > 0 && signals_.end_node(stream_))
      return false;
    waited_ += kGlanceEvery;
  }
}

bool need_store(const std::vector<node::Hosted>& agents, const NodeOptions& options) {
  const auto needing = std::find_if(agents.begin(), agents.end(), [](const node::Hosted& each) {
    return each.agent->needs_store();
  });
  if (needing == agents.end()) return false;
  if (options.data.empty())
    throw base::CannotStart(
        fmt::format("agent {} needs a store; specify --data DIR", needing->name));
  return true;
}

std::unique_ptr<disk::DurableLog> open_store(const std::vector<node::Hosted>& agents,
                                             const NodeOptions& options, base::RandomSource& random,
                                             Predecessor predecessor) {
  disk::Folder folder = disk::Folder::make(options.data + "/" + options.box.name());
  const auto user = [&folder] {
    const auto process = folder.lock(disk::Access::Write);
    return process ? disk::in_use(folder.path(), *process) : "";
  };
  if (!predecessor.gives_way(user)) return nullptr;
  store::Identity owner = options.store;
  owner.agents = names_of(agents);
  auto log = std::make_unique<disk::DurableLog>(std::move(folder), std::move(owner), random.next());
  if (!predecessor.gives_way([&options] { return taken_port(options); })) return nullptr;
  return log;
}

}  // namespace ovid::app
