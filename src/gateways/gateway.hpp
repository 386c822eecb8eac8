#pragma once

#include "drivers/net/source.hpp"
#include "gateways/protocol/sentinel.hpp"

namespace ovid::gateways {

inline constexpr const char* kTooManyClientsWarning = "refused a client: too many connections";

/// The sockets of one gateway.
class Gateway : public net::Source {
 public:
  /// From now on it accepts no requests, but answers those that it has. Call it inside a turn.
  virtual void shut_down() = 0;
  /// After shut_down(): some of those are unanswered.
  virtual bool has_requests() const = 0;
  /// After shut_down(): a client is still receiving replies. Call it every kDeliveryPollInterval.
  virtual bool is_delivering(base::Time now) = 0;
  /// Ends the refusals of new requests, which would otherwise keep it delivering.
  virtual void stop_reading() {}
  /// Call it inside a turn.
  virtual void show_members(const Sentinel::View& /*view*/) {}
};

}  // namespace ovid::gateways
