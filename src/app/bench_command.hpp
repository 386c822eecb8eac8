#pragma once
// `ovid bench` runs ovid-bench, a separate executable so that nodes do not load its libraries.

#include <string>
#include <vector>

namespace ovid::app {

struct BenchOptions {
  std::vector<std::string> arguments;  ///< passed on unparsed
};

/// Replaces this process. Throws CannotStart if ovid-bench is neither beside it nor in PATH.
[[noreturn]] void run_bench(BenchOptions options);

}  // namespace ovid::app
