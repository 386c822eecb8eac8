#pragma once
// Which address a host name stands for on this machine.

#include <optional>
#include <string>

namespace ovid::app {

/// Numeric, in its usual form (inet_ntop(3)); an IPv4 address if the host has one. nullopt if the
/// host is unknown or ambiguous. Waits up to 6 s, enough to fail over to a second name server.
std::optional<std::string> address_of(const std::string& host);

}  // namespace ovid::app
