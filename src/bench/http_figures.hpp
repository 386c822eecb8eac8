#pragma once
// Applications behind the HTTP gateway: counters and workflows against Restate, the orders of the
// shop, tables against a counter, and workflows that are long or wait
// (docs/internals/benchmark.md).

#include <functional>
#include <string>
#include <vector>

#include "bench/measure.hpp"

namespace ovid::bench {

/// Collects the rounds of one contender.
struct HttpContender {
  std::string name;
  std::function<std::vector<Row>()> measure;  ///< returns the same rows each time, with one sample
  std::vector<Row> rows{};

  void run_round();
};

/// If the program cannot run Python behind HTTP, it skips the figure and returns false.
bool serves_python(const Choice& choice, const char* figure, Table& table);

void measure_http(const Choice& choice, Table& table);
void measure_tables(const Choice& choice, Table& table);
void measure_workflows(const Choice& choice, Table& table);
void measure_journals(const Choice& choice, Table& table);
void measure_waiting(const Choice& choice, Table& table);

}  // namespace ovid::bench
