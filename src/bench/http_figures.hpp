#pragma once
// Applications behind the HTTP gateway: counters against Restate, and the orders of the shop
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_http(const Choice& choice, Table& table);

}  // namespace ovid::bench
