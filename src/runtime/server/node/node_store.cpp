#include "runtime/server/node/node_store.hpp"

#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/connection.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/server/node/box_directory.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds kWaitMax = 5s;
constexpr std::chrono::milliseconds kGlanceEvery = 10ms;

/// The first port of the node that is taken.
std::string taken_port(const net::Address& mesh, const NodeOptions& options) {
  if (net::is_port_taken(mesh))
    return fmt::format("mesh port {} on {} is taken", mesh.port, mesh.host);
  if (options.door.port != 0 && net::is_port_taken({options.door.host, options.door.port}))
    return fmt::format("master port {} on {} is taken", options.door.port, options.door.host);
  return {};
}

/// The stores of a service's boxes differ only in `grid`, which is SERVICE/BOX.
void require_own_store(const std::string& path, const store::Identity& owner) {
  const store::Identity found = disk::peek_identity(path);
  if (is_service_store(found) && found.grid != owner.grid)
    throw base::CannotStart(
        fmt::format("{} belongs to another box: it has the data of box {}, not of box {}; check "
                    "the box name and --data",
                    path, found.grid, owner.grid));
}

}  // namespace

bool Predecessor::gives_way(const std::function<std::string()>& obstacle) {
  for (bool told = false;; told = true) {
    const base::Time began = net::now();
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
    waited_ += net::now() - began;
  }
}

NodeStore::NodeStore(const std::vector<node::Hosted>& agents, const NodeOptions& options,
                     Predecessor predecessor, std::optional<compat::MatchedStore> matched)
    : options_(options),
      predecessor_(predecessor),
      owner_(options.store),
      path_(options.data + "/" + options.box.name()) {
  for (const node::Hosted& each : agents) {
    owner_.agents += (owner_.agents.empty() ? "" : ",") + each.name;
    needed_ = needed_ || each.agent->needs_store();
    if (needed_ && options.data.empty())
      throw base::CannotStart(fmt::format("agent {} needs a store; specify --data DIR", each.name));
  }
  if (!matched) return;
  path_ = std::move(matched->path);
  adapt_ = std::move(matched->adapt);
}

bool NodeStore::lock() {
  if (options_.box.grid.is_service()) disk::Folder::make(options_.data);  // one level deeper
  disk::Folder& folder = folder_.emplace(disk::Folder::make(path_));
  return predecessor_.gives_way([&folder] {
    const auto process = folder.lock(disk::Access::Write);
    return process ? disk::in_use(folder.path(), *process) : "";
  });
}

bool NodeStore::reserve(const net::Address& mesh) {
  if (!needed_) return true;
  if (access(path_.c_str(), F_OK) == 0 && !lock()) return false;  // creating it would sync
  return predecessor_.gives_way([&] { return taken_port(mesh, options_); });
}

bool NodeStore::open(base::RandomSource& random, const disk::DurableLog::Inspect& inspect) try {
  if (!needed_ || log_) return true;
  if (!folder_ && !lock()) return false;
  if (is_service_store(owner_)) {
    require_log(path_);
    require_own_store(path_, owner_);
  }
  if (adapt_) adapt_(*folder_, owner_, random.next());
  driver_.attach(
      log_.emplace(std::move(*folder_), owner_, random.next(), store::Settings(), inspect));
  return true;
} catch (const disk::DamagedStore& damage) {
  if (!is_service_store(owner_)) throw;
  throw base::CannotStart(fmt::format(
      "{}. Move the directory aside and start the box again, to be repaired from the other "
      "replicas. If no majority is intact, `ovid restore` salvages the directories that were moved",
      damage.what()));
}

}  // namespace ovid::app
