#pragma once
// The store of a node that starts, in DIR/<id> of `--data DIR`.

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agents/legacy_json/interface.hpp"
#include "core/base/random.hpp"
#include "core/node/seat.hpp"
#include "core/observe/stream.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/os/signals.hpp"
#include "platform/zeromq/file_store.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// Waits for the process that was this node before. While a sync hangs in the kernel, a killed
/// process still exists, with its sockets and its lock.
class Predecessor {
 public:
  /// Both are borrowed.
  Predecessor(Signals& signals, observe::Stream& stream) : signals_(signals), stream_(stream) {}

  /// Waits until `obstacle` returns an empty text: for 5 s, counted over all calls. The stream gets
  /// the text when the wait begins; base::CannotStart has it if the time is over. False if a signal
  /// has ended the node.
  [[nodiscard]] bool gives_way(const std::function<std::string()>& obstacle);

 private:
  Signals& signals_;
  observe::Stream& stream_;
  base::Duration waited_{};
};

/// Opened in two steps, between which the node binds its ports: opening syncs several times, and
/// some masters try to connect only once. Both steps return false if a signal has ended the node.
class NodeStore {
 public:
  /// Borrows the options. Throws base::CannotStart if an agent needs a store and --data is missing.
  /// `matched` replaces the usual directory, for a box of a JSON configuration.
  NodeStore(const std::vector<node::Hosted>& agents, const NodeOptions& options,
            Predecessor predecessor, std::optional<compat::MatchedStore> matched);

  /// Waits until the previous process has released the directory and the ports. Does not sync.
  [[nodiscard]] bool reserve(const net::Address& mesh);
  /// Recovers the store, or creates it. Does nothing if it is open.
  [[nodiscard]] bool open(base::RandomSource& random,
                          const disk::DurableLog::Inspect& inspect = {});
  /// Null if no agent needs a store. The node must not start before open().
  net::FileStore* driver() { return needed_ ? &driver_ : nullptr; }

 private:
  bool lock();

  const NodeOptions& options_;
  Predecessor predecessor_;
  store::Identity owner_;
  std::string path_;
  decltype(compat::MatchedStore::adapt) adapt_;  // only for a JSON configuration
  bool needed_ = false;
  std::optional<disk::Folder> folder_;  // locked; moves into the log
  std::optional<disk::DurableLog> log_;
  net::FileStore driver_;
};

}  // namespace ovid::app
