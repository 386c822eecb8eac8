#include "app/bench_command.hpp"

#include "core/base/cannot_start.hpp"
#include "platform/os/child_process.hpp"

namespace ovid::app {

void run_bench(BenchOptions options) {
  const std::string beside = program_beside("ovid-bench");
  const auto path = access(beside.c_str(), X_OK) == 0 ? beside : program_in_path("ovid-bench");
  if (path.empty())
    throw base::CannotStart("ovid-bench is neither at " + beside +
                            " nor in PATH; it is not part of the Python package. Build it in a "
                            "checkout with: ninja -C build ovid-bench");
  options.arguments.insert(options.arguments.begin(), path);
  exec_program(path, options.arguments);
}

}  // namespace ovid::app
