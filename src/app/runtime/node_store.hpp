#pragma once
// The store of a node that starts, in DIR/<id> of `--data DIR`.

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "app/os/signals.hpp"
#include "app/runtime/node_options.hpp"
#include "core/base/random.hpp"
#include "core/node/seat.hpp"
#include "core/observe/stream.hpp"
#include "drivers/disk/durable_log.hpp"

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
  std::chrono::milliseconds waited_{};
};

/// Whether one of them needs a store. Throws base::CannotStart if there is to be none.
bool need_store(const std::vector<node::Hosted>& agents, const NodeOptions& options);

/// Opens the store, and waits for the ports, which may still belong to the same earlier process.
/// Nothing if a signal has ended the node.
std::unique_ptr<disk::DurableLog> open_store(const std::vector<node::Hosted>& agents,
                                             const NodeOptions& options, base::RandomSource& random,
                                             Predecessor predecessor);

}  // namespace ovid::app
