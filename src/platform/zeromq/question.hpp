#pragma once
// Asks nodes of this machine something at their master ports, as any client may.

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/zeromq/connection.hpp"

namespace ovid::net {

/// The answer of each port to the line, without its frame or end of line. Empty if the connection
/// was refused or closed; nullopt if nothing came within `patience`.
std::vector<std::optional<std::string>> ask(const std::vector<Address>& where,
                                            std::string_view line,
                                            std::chrono::milliseconds patience);

}  // namespace ovid::net
