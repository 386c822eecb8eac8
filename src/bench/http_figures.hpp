#pragma once
// Applications behind the HTTP gateway: counters against Restate, the orders of the shop, and
// tables against a counter (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_http(const Choice& choice, Table& table);
void measure_tables(const Choice& choice, Table& table);

}  // namespace ovid::bench
