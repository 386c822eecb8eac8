#pragma once

// These limits say how long a closing socket or a stopping box waits for a client to read its
// replies.

#include <chrono>

namespace ovid::gateways {

/// The kernel does not signal that a send queue is empty, so it is polled.
inline constexpr std::chrono::milliseconds kDeliveryPollInterval{10};
/// A client that takes no byte for this long is not reading. A slow reader's window reopens only
/// in large steps.
inline constexpr std::chrono::seconds kDeliveryStallMax{3};
/// No client can keep a closing socket or a stopping box for longer.
inline constexpr std::chrono::seconds kDeliveryTimeMax{10};

inline constexpr const char* kUndeliveredWarning =
    "a client reads too slowly for the shutdown, and may miss the replies to executed requests";

}  // namespace ovid::gateways
