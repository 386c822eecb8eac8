#pragma once
// Reads a configuration from JSON. All mistakes are found at once, so that a file is right after
// one round of repairs. The format: docs/json/configuration.md.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "config/mistake.hpp"
#include "ovid/config/agent_type.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::config {

/// The canonical form of a host: "::1" for "0:0::1". Hosts with the same form are the same machine.
/// nullopt if the host is invalid.
using Resolve = std::function<std::optional<std::string>(const std::string& host)>;

/// Where somebody else listens for TCP connections, such as a master port of this machine.
struct Listener {
  std::string host;  ///< numeric, in the form that Resolve gives
  std::uint16_t port = 0;
};

/// Accepts any bytes. Mistakes are sorted by line, and there is at least one. No box may listen
/// where one of `masters` does.
std::variant<Configuration, std::vector<Mistake>> read(std::string_view json,
                                                       std::span<const AgentType> types,
                                                       const Resolve& resolve,
                                                       std::span<const Listener> masters = {});

}  // namespace ovid::config
