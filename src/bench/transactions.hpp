#pragma once
// Three-phase commit as the labs' masters use it.

#include <string>

#include "bench/child.hpp"

namespace ovid::bench {

/// Microseconds from a new song to the coordinator until `ack commit`, with three processes; the
/// median of many, one after the other. `program`: the path of an `ovid`. `folder`: an empty one.
double transaction_us(const std::string& program, const std::string& folder, Sessions sessions);

}  // namespace ovid::bench
