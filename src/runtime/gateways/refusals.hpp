#pragma once

// The connections that a gateway refuses at the connection limit. A socket that is closed at once
// answers its client's request with a reset, which hides the error and leaves the outcome unknown.
// So a few stay open at a time, and discard their input until their clients have read the error.

#include <cstddef>
#include <list>
#include <optional>
#include <string>

#include "ovid/base/time.hpp"
#include "platform/disk/descriptor.hpp"
#include "runtime/gateways/tls.hpp"

namespace ovid::gateways {

/// A TcpGateway owns it. It holds no connection for longer than kDeliveryTimeMax.
class Refusals {
 public:
  /// While it is full, further clients should wait in the listener's backlog.
  bool is_full() const { return refused_.size() >= kConnectionsMax; }
  /// Closes one connection whose client has been silent for a while, and returns whether it has.
  bool close_silent(base::Time now);
  /// The client gets `error` when it sends something, or has been silent for a while.
  void add(disk::Descriptor socket, std::string error, const TlsContext& tls, base::Time now);

  base::Time deadline() const { return refused_.empty() ? base::kNever : poll_at_; }
  void poll(base::Time now);

 private:
  static constexpr std::size_t kConnectionsMax = 32;

  struct Refused {
    disk::Descriptor socket;
    std::string error;  // empty once it has been sent
    base::Time close_at;
    base::Time heard_at{};
    bool is_sending = false;  // It is inside its handshake, or has begun a request.
    std::optional<TlsStream> tls{};
  };

  /// Returns whether the client is still connected.
  static bool receive(Refused& refused, base::Time now);
  static void send_error(Refused& refused);

  std::list<Refused> refused_;  // oldest first
  base::Time poll_at_{};
};

}  // namespace ovid::gateways
