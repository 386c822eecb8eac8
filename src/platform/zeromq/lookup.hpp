#pragma once

// One lookup of a host name, on the caller's thread.

#include <atomic>
#include <string>
#include <vector>

namespace ovid::net {

struct Resolution {
  std::vector<std::string> addresses{};  ///< numeric, IPv4 first
  bool no_such_name = false;             ///< false without addresses: the resolver has failed
};

Resolution resolve_blocking(const std::string& host);

/// A thread must not outlive its code, which dlclose() unmaps if a plugin has linked it statically.
/// Nor can the plugin wait for getaddrinfo(), which may need the loader's lock that dlclose()
/// holds. So a plugin leaves the lookup to a thread of glibc. All others avoid those threads,
/// because there are only 20 of them, they do not survive fork(), and sanitizers do not know them.
bool needs_cancellable_lookups();
/// Returns an empty result soon after `is_cancelled` is set. Requires needs_cancellable_lookups().
Resolution resolve_cancellable(const std::string& host, const std::atomic<bool>& is_cancelled);

}  // namespace ovid::net
