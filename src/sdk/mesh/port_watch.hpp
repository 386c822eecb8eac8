#pragma once

// Decides which thread an arrival at the mesh port wakes up: a thread of the program if one is in
// wait(), and the node's thread otherwise. Each has an epoll instance that watches the port with
// EPOLLEXCLUSIVE, and Linux wakes the first instance in which a thread is waiting. If it woke both,
// that would only cost time.

#include <chrono>

#include "platform/disk/descriptor.hpp"

namespace ovid::mesh {

/// Returns a nonblocking eventfd, or throws CannotStart.
disk::Descriptor make_eventfd();

class PortWatch {
 public:
  /// `inbound` becomes readable when messages arrive. Throws CannotStart.
  explicit PortWatch(int inbound);

  /// The node's thread polls this descriptor.
  int descriptor() const { return for_node_.number(); }
  /// Waits for an arrival or for interrupt(), on one thread at a time. Returns whether it may have
  /// taken an arrival's wake-up from the node's thread.
  [[nodiscard]] bool wait(std::chrono::milliseconds timeout) const;
  /// Ends the present wait(), or else the next one.
  void interrupt() const;

 private:
  const disk::Descriptor interrupts_ = make_eventfd();
  const disk::Descriptor for_program_;
  const disk::Descriptor for_node_;
};

}  // namespace ovid::mesh
