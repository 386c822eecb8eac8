#pragma once

// Lets a box report the messages that a PeerAgent discards. Agents need not use this header.

#include "ovid/agent/effects.hpp"

namespace ovid::agent {

/// The Effects of a box also derive from this class, and so do those that wrap them.
class DiscardCounter {
 public:
  virtual ~DiscardCounter() = default;
  /// Counts a message that is discarded because kHeldMessagesMax already wait for its peer.
  virtual void count_discard(VirtualId route) = 0;
};

inline void report_discard(Effects& effects, VirtualId route) {
  if (auto* counter = dynamic_cast<DiscardCounter*>(&effects)) counter->count_discard(route);
}

}  // namespace ovid::agent
