#pragma once
// What an application completes under twice its capacity, and how soon it recovers from a stall
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_overload(const Choice& choice, Table& table);

}  // namespace ovid::bench
