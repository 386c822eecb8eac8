#pragma once

// The definition of overload. No latency is promised under overload, so the seeds of `--progress`
// avoid it, and only it. A seed is overloaded if its clients need more capacity than it has:
//
// - a connection or a leader's pipeline holds less than the constants below, which are what the
//   clients need on a round trip of 200 ms;
// - a leader's queue is so short that it drops calls;
// - steps or handlers are slow, so that the calls behind them must be sent again.
//
// The last two occur only if service_sim::Scenario::may_overload().

#include <cstddef>

namespace ovid::sim {

/// The messages that each connection must hold in flight.
constexpr std::size_t kMessagesInFlightMin = 64;
/// The bytes of log that a leader must have in flight for the clients' calls alone.
constexpr std::size_t kLogBytesInFlightMin = 1024;

}  // namespace ovid::sim
