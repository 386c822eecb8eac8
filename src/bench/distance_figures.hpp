#pragma once
// An application whose replicas are far apart, and whose handlers take time: how much of its worker
// each kind of event can use, and how many round trips a request takes
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_distance(const Choice& choice, Table& table);

}  // namespace ovid::bench
