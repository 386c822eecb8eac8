#pragma once

// Measures libovid-mesh through its public header, with its default options. Only a message above
// 1 MiB raises message_bytes_max.

#include "bench/child.hpp"
#include "bench/load.hpp"
#include "bench/round_trips.hpp"

namespace ovid::bench {

/// Only node 0 may send in this load.
Rate library_rate(const Load& load, Sessions sessions);
Latency library_latency(int bytes, Sessions sessions);

}  // namespace ovid::bench
