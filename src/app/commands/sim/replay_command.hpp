#pragma once
// `ovid replay`: gives a fresh node the inputs that a recorded one had, and stops in the middle of
// what it does, for a debugger.

#include <string>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct ReplayOptions {
  std::string file;
  int node = 0;
  double at = -1;      ///< seconds since the run began; negative: the node's last moment
  AgentKinds kinds{};  ///< for recordings of configurations
  std::string box{};   ///< of a service, instead of `node`
};

void declare_replay(CLI::App& replay, ReplayOptions& options);

/// Exit status: 0, or 1 if the recording has no such node or no inputs, or if the fresh node does
/// anything else than the recorded one.
int run_replay(const ReplayOptions& options);

}  // namespace ovid::app
