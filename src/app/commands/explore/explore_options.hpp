#pragma once

// The options of `ovid explore`.

#include <optional>
#include <string>

#include "app/commands/sim/workers.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

inline constexpr double kExploreSeconds = 10;

/// Negative numbers and empty texts were not given.
struct ExploreOptions {
  std::string file;
  AgentKinds kinds{};
  std::string program = "ovid";
  std::string network{};
  bool exhaustive = false;
  double seconds = -1;
  int calls = -1;
  int timers = -1;
  int restarts = -1;
  int disconnects = -1;
  int crashes = 0;
  int jumps = -1;
  int attempts = -1;
  int preemptions = -1;
  int fuel = -1;
  bool ordered_timers = false;
  bool strict = false;
  bool default_workload = false;
  bool vary = false;
  bool unreduced = false;
  std::string upgrade_from{};
  int depth = -1;
  int in_flight = -1;
  int callers = 2;
  int memory_mib = -1;
  int walks = -1;
  std::string seed = "1";
  std::string seeds{};
  int jobs = default_jobs();
  std::string replay{};
  std::string save{};
  std::string record{};
  std::string examples{};
  bool json = false;
  bool serve = false;
  int port = 0;
};

void declare_explore(CLI::App& explore, ExploreOptions& options);

/// Turns --seeds into --seed and --walks. Returns the usage error, if any.
std::optional<std::string> choose_walks(ExploreOptions& options);

}  // namespace ovid::app
