#pragma once
// `ovid paxos-config`: prints a configuration with replicas, clients and a controller.

#include <string>
#include <variant>

#include "platform/cli/answer.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawPaxosConfig {
  int failures = 1;
  int clients = 1;
  std::string mode;
};

void declare_paxos_config(CLI::App& command, RawPaxosConfig& raw);
/// The configuration; never an error.
std::variant<Answer, std::string> paxos_config_of(const RawPaxosConfig& raw);

}  // namespace ovid::app
