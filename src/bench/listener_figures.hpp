#pragma once
// The time that one change takes to reach thousands of streams (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_listeners(const Choice& choice, Table& table);

}  // namespace ovid::bench
