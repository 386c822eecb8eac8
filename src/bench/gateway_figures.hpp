#pragma once
// The replicated store under Redis clients, compared with etcd and Redis
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_resp(const Choice& choice, Table& table);
void measure_curve(const Choice& choice, Table& table);
void measure_size(const Choice& choice, Table& table);
void measure_values(const Choice& choice, Table& table);

}  // namespace ovid::bench
