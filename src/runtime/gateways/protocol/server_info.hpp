#pragma once

// The replies to INFO and CONFIG GET. Figures of clients are those of one gateway; figures of data
// are those of the whole store, and are left out while it cannot be reached.

#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/redis_commands.hpp"
#include "runtime/gateways/protocol/resp_server.hpp"

namespace ovid::gateways {

/// Clients choose their commands by it.
inline constexpr std::string_view kRedisVersion = "7.0.0";

/// Whether the reply to this INFO or CONFIG command has figures of the store.
bool needs_statistics(const resp::Arguments& args);
std::string describe_server(const resp::Arguments& args, const RespServer& server, bool resp3,
                            const std::optional<agents::StoreStatistics>& store);

}  // namespace ovid::gateways
