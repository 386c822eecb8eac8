#pragma once
// What a slow disk, a lost disk and a restart cost the store of a service file
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_slow_disk(const Choice& choice, Table& table);
void measure_repair(const Choice& choice, Table& table);
void measure_box_restart(const Choice& choice, Table& table);

}  // namespace ovid::bench
