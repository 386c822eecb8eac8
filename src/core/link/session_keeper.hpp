#pragma once
// What a link tells its manager.

#include <cstdint>

#include "core/link/listener.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::link {

/// Events of a link for its manager.
class SessionKeeper : public Listener {
 public:
  /// The session is about to end: queue what was sent in it, so that the ledger counts it. Returns
  /// how many messages for it were held and are lost.
  virtual std::uint64_t peer_ends(base::NodeId peer) = 0;
};

}  // namespace ovid::link
