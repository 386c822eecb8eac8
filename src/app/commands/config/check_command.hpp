#pragma once
// `ovid check`: finds the mistakes in a configuration.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct CheckOptions {
  std::string file;
  std::vector<int> master_ports;  ///< that boxes must leave free
  std::string key{};
  AgentKinds kinds{};
};

void declare_check(CLI::App& check, CheckOptions& options);

/// Exit status: 0, 1 if the file has mistakes, 2 if it cannot be read. Standard error names them
/// all.
int run_check(const CheckOptions& options);

}  // namespace ovid::app
