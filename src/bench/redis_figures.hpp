#pragma once
// The replicated store against Redis, under redis-benchmark (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_pipeline(const Choice& choice, Table& table);
void measure_redis(const Choice& choice, Table& table);

}  // namespace ovid::bench
