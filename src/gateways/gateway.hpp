#pragma once

#include "drivers/net/source.hpp"

namespace ovid::gateways {

/// The sockets of one gateway.
class Gateway : public net::Source {
 public:
  /// From now on it accepts no requests, but answers those that it has. Call it inside a turn.
  virtual void shut_down() = 0;
  /// After shut_down(): some of those are unanswered.
  virtual bool has_requests() const = 0;
};

}  // namespace ovid::gateways
