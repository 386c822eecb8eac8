#pragma once
// Puts distance between processes on loopback, without privileges: a TCP proxy that delays bytes.

#include <map>

#include "bench/child.hpp"

namespace ovid::bench {

/// Listens on each key of `ports`, and forwards its connections to the port that is the key's
/// value. Each direction takes half of `round_trip`, and has no limit on its bandwidth.
Child start_delay_proxy(const std::map<int, int>& ports, Clock::duration round_trip,
                        Sessions sessions);

}  // namespace ovid::bench
