#pragma once

// `ovid keys`: creates the keys and passwords that a grid lacks, and rotates the key of a box.

#include <string>
#include <variant>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct KeysOptions {
  std::string file;
  int nodes = 0;  ///< instead of a file
  std::string directory;
  std::string rotate;  ///< a box
  std::string retire;  ///< a box
  std::string operator_name;
  std::string observer_name;
  std::string gateway;
  std::string client;       ///< of that gateway
  bool server_key = false;  ///< for that gateway
  AgentKinds kinds;
};

void declare_keys(CLI::App& command, KeysOptions& options);
/// The options, or a usage error.
std::variant<KeysOptions, std::string> keys_options_of(const KeysOptions& options);
/// Returns the exit status. Throws base::CannotStart.
int run_keys(const KeysOptions& options);

}  // namespace ovid::app
