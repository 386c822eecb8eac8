#pragma once
// How long a request takes from a client to the key-value store and back, through two boxes.

#include <string>

#include "bench/child.hpp"
#include "bench/table.hpp"

namespace ovid::bench {

/// `get`, and `put` of 100 B with data in /dev/shm and in `folder`, beside a bare round trip and a
/// plain file, in `pairs` turns. Uses a new folder in `folder` and one in /dev/shm, and removes
/// them.
void measure_service(const std::string& folder, int pairs, Sessions sessions, Table& table);

}  // namespace ovid::bench
