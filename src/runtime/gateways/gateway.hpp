#pragma once

#include <string>
#include <vector>

#include "platform/zeromq/source.hpp"
#include "runtime/gateways/protocol/sentinel.hpp"
#include "runtime/gateways/tls.hpp"

namespace ovid::gateways {

inline constexpr const char* kTooManyClientsWarning = "refused a client: too many connections";

/// The sockets of one gateway.
class Gateway : public net::Source {
 public:
  /// The box is about to stop. Responses that would never end do so now; other requests go on.
  virtual void drain() {}
  /// From now on it accepts no requests, but answers those that it has. Call it inside a turn.
  virtual void shut_down() = 0;
  /// After shut_down(): some of those are unanswered.
  virtual bool has_requests() const = 0;
  /// After shut_down(): a client is still receiving replies. Call it every kDeliveryPollInterval.
  virtual bool is_delivering(base::Time now) = 0;
  /// Ends the refusals of new requests, which would otherwise keep it delivering.
  virtual void stop_reading() {}
  /// Puts other passwords and TLS settings in force. Clients that they do not admit are
  /// disconnected between two requests.
  virtual void renew(const std::vector<std::string>& /*passwords*/, const TlsContext& /*tls*/,
                     base::Time /*now*/) {}
  /// Frees the port for a successor, and goes on as after shut_down(), for a bounded time. If it
  /// returns false, only its destruction frees the port.
  virtual bool retire(base::Time /*now*/) { return false; }
  /// Call it inside a turn.
  virtual void show_members(const Sentinel::View& /*view*/) {}
};

}  // namespace ovid::gateways
