#pragma once
// `ovid replay`: gives a fresh node the inputs that a recorded one had, and stops in the middle of
// what it does, for a debugger.

#include <optional>
#include <string>
#include <variant>

#include "ovid/app/agent_kinds.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace CLI {
class App;
}

namespace ovid::app {

/// The command line as typed.
struct RawReplay {
  std::string file;
  int node = 0;
  double at = -1;  // not given
  AgentKinds kinds;
  std::string box{};  ///< of a service, instead of `node`
};

struct ReplayOptions {
  std::string file;
  base::NodeId node;
  std::optional<base::Duration> at;  ///< since the run began; none: the node's last moment
  AgentKinds kinds{};                ///< for recordings of configurations
  std::string box{};                 ///< of a service, instead of `node`
};

void declare_replay(CLI::App& replay, RawReplay& raw);
std::variant<ReplayOptions, std::string> replay_options_of(const RawReplay& raw);

/// Exit status: 0, or 1 if the recording has no such node or no inputs, or if the fresh node does
/// anything else than the recorded one.
int run_replay(const ReplayOptions& options);

}  // namespace ovid::app
