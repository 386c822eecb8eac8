#pragma once

// Resolves host names without blocking the caller. libzmq gets numeric addresses only, because it
// resolves names in its I/O thread, which stalls all connections.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ovid/base/time.hpp"
#include "platform/zeromq/connection.hpp"
#include "platform/zeromq/lookup.hpp"

namespace ovid::net {

bool is_numeric_host(const std::string& host);
/// Decided without a lookup: 127.0.0.0/8, ::1 and "localhost".
bool is_loopback_host(const std::string& host);
/// Parses a name or a numeric address, without a lookup.
std::optional<std::string> read_host(std::string_view text);
/// Parses "name:3000", "10.0.0.1:3000" or "[::1]:3000".
std::optional<Address> read_host_and_port(std::string_view text);

/// Waits for at most `timeout`.
Resolution resolve(const std::string& host, base::Duration timeout);

/// Each lookup has a thread of its own, so one that hangs delays neither the others nor the exit of
/// the process. Used by one thread.
class Resolver {
 public:
  /// Throws CannotStart.
  Resolver();

  /// Does nothing if a lookup of this host is in progress.
  void look_up(const std::string& host);
  /// Readable when take() has results.
  int descriptor() const;
  /// The lookups that have finished, by host.
  std::map<std::string, Resolution> take();

 private:
  struct State;
  std::shared_ptr<State> state_;  // shared with the threads
};

}  // namespace ovid::net
