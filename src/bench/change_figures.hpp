#pragma once
// The store of a service file while its replicas fail or its shape changes
// (docs/internals/benchmark.md).

#include "bench/measure.hpp"

namespace ovid::bench {

void measure_failover(const Choice& choice, Table& table);
void measure_absent(const Choice& choice, Table& table);
void measure_changes(const Choice& choice, Table& table);
void measure_shards(const Choice& choice, Table& table);
/// Counts all bytes on the loopback interface, so nothing else should use it meanwhile.
void measure_traffic(const Choice& choice, Table& table);

}  // namespace ovid::bench
