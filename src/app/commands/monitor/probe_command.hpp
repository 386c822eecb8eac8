#pragma once
// `ovid probe`: the health check of a container. It depends on the running box alone.

#include <string>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct ProbeOptions {
  std::string socket;
  bool live = false;  ///< any reply suffices
};

void declare_probe(CLI::App& probe, ProbeOptions& options);

/// Exit status 0 if the box passes, and 1 if not.
int run_probe(const ProbeOptions& options);

}  // namespace ovid::app
