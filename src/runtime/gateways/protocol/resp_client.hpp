#pragma once

// What the shared parts of a Redis gateway ask of its connections.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ovid::gateways {

/// No call destroys a client, or runs its commands.
class RespClient {
 public:
  virtual ~RespClient() = default;

  /// A key that it waits for may have an element. `streak` clients before it have found one.
  virtual void wake(std::size_t streak) = 0;
  virtual void on_timer() = 0;
  /// A Pub/Sub message, as `count` encoded elements.
  virtual void push(std::size_t count, std::string_view elements) = 0;
  /// The store has counted its subscriptions, or cannot be reached.
  virtual void on_registered() = 0;
  /// It may have missed a message, unless `if_confirmed` and no subscription is confirmed yet.
  virtual void drop(bool if_confirmed) = 0;
  /// Called a few times a second while the box is isolated, and once when it no longer is.
  virtual void review_isolation() = 0;
  /// Its line of CLIENT LIST.
  virtual std::string describe() const = 0;
};

/// By the id of the connection.
using RespClients = std::map<std::uint64_t, RespClient*>;

}  // namespace ovid::gateways
