#pragma once
// Reads a configuration from JSON. All mistakes are found at once, so that a file is right after
// one round of repairs. The format: docs/json/configuration.md.

#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "ovid/config/agent_type.hpp"
#include "ovid/config/configuration.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/mistake.hpp"

namespace ovid::config {

/// Accepts any bytes. Mistakes are sorted by line, and there is at least one. No box may listen
/// where one of `masters` does.
std::variant<Configuration, std::vector<Mistake>> read(std::string_view json,
                                                       std::span<const AgentType> types,
                                                       const Resolve& resolve,
                                                       std::span<const Listener> masters = {});

}  // namespace ovid::config
