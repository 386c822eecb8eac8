#pragma once

// How messages to a store of a service file are routed to its shards. A request for the whole
// keyspace reaches each shard as "@<first slot> <end slot> <request>".

#include <optional>
#include <string_view>

#include "ovid/agent/state.hpp"

namespace ovid::agents {

agent::Traits store_traits();

/// Removes the slot range from the front of a message, if it has one.
std::optional<agent::SlotRange> take_slot_range(std::string_view& message);

/// Whether the message begins with a client's id, as those of kvs_client do.
inline bool is_numbered_request(std::string_view message) {
  return !message.empty() && message.front() >= '0' && message.front() <= '9';
}

}  // namespace ovid::agents
