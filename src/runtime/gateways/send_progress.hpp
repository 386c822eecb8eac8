#pragma once

// Written is not delivered: input that reaches a closed TCP socket resets the connection, and that
// discards the replies which the kernel has yet to send. So a socket stays open until they arrive.

#include <cerrno>
#include <cstddef>
#include <optional>

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "ovid/base/time.hpp"
#include "runtime/gateways/protocol/delivery_limits.hpp"

namespace ovid::gateways {

/// Returns the number of bytes, or nullopt if no more input can come.
inline std::optional<ssize_t> discard_input(int socket) {
  constexpr std::size_t kAllBytes = std::size_t{256} << 20;
  const ssize_t count = recv(socket, nullptr, kAllBytes, MSG_TRUNC);
  if (count > 0) return count;
  return count < 0 && errno == EAGAIN ? std::optional<ssize_t>(0) : std::nullopt;
}

/// Follows the send queue of one TCP socket.
class SendProgress {
 public:
  /// False once the queue has been empty for a poll interval, or the peer has stopped reading.
  bool is_delivering(int socket, base::Time now) {
    int queued = 0;
    if (ioctl(socket, SIOCOUTQ, &queued) != 0) return false;
    if (queued != queued_) changed_at_ = now;
    queued_ = queued;
    return now < changed_at_ + (queued == 0 ? kDeliveryPollInterval : kDeliveryStallMax);
  }
  bool has_undelivered() const { return queued_ > 0; }
  /// The connection is active, even if its queue has the same size as before.
  void touch() { queued_ = -1; }

 private:
  int queued_ = -1;
  base::Time changed_at_{};
};

}  // namespace ovid::gateways
