#pragma once

// Stops the delivery of an application's sends while `ovid entities` drops some. A loop of sends
// nearly always has one in flight, which would otherwise survive the drop and continue the loop.

#include <string>

#include "runtime/operator/applications.hpp"
#include "runtime/server/service/call_client.hpp"

namespace ovid::app {

/// Borrows the client. Nothing but the success of a drop depends on the pause, so it ignores shards
/// that are unavailable or paused. If the command dies, the shards end the pause by themselves.
class DeliveryPause {
 public:
  DeliveryPause(CallClient& client, std::string agent);
  DeliveryPause(const DeliveryPause&) = delete;
  DeliveryPause& operator=(const DeliveryPause&) = delete;
  ~DeliveryPause();

  /// Has to be called every few seconds.
  void renew();

 private:
  /// Returns whether all shards have confirmed it.
  bool freeze(base::Duration duration);

  GridClient& grid_;
  const std::string agent_;
  ShardContacts shards_;  // A failure clears it, because a leader may have changed.
  base::Time renewed_{};
};

}  // namespace ovid::app
