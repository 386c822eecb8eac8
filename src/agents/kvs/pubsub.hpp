#pragma once

// The store's side of Pub/Sub. PUBLISH emits a notice, which each gateway matches against the
// subscriptions of its own clients. So that PUBLISH and PUBSUB can count subscribers, gateways also
// register them: in ordinary keys of the hidden database, in slot 0, which expire unless renewed.
// All messages pass through the owner of that slot, whose log orders them.

#include <cstdint>
#include <string>
#include <string_view>

#include "agents/kvs/command.hpp"

namespace ovid::agents::redis {

/// The notice of a message is the RESP array of its channel and its payload.
inline bool is_message_notice(std::string_view notice) {
  return notice.size() > 1 && notice.front() == '*';
}

enum class Topic : std::uint8_t { Channel, Pattern };

/// The set of the gateways that have registered. The hash tag is that of slot 0.
inline constexpr std::string_view kRegistryKey = "{3560}";
/// A hash from each channel, or pattern, to the number of its subscribers at one gateway.
std::string registry_key(std::string_view gateway, Topic topic);

}  // namespace ovid::agents::redis
