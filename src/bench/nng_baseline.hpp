#pragma once

// Measures NNG with a PAIR socket for each receiver. Unlike its BUS and PUB sockets, PAIR drops
// no message for a slow peer.

#include "bench/child.hpp"
#include "bench/load.hpp"
#include "bench/round_trips.hpp"

namespace ovid::bench {

/// Returns whether the benchmark was built with NNG, which the other functions require.
bool has_nng();
/// Only node 0 may send in this load.
Rate nng_rate(Load load, Sessions sessions);
Latency nng_latency(int bytes, Sessions sessions);

}  // namespace ovid::bench
