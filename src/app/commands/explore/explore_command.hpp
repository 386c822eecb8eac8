#pragma once

// `ovid explore`: searches the schedules of a service's agents (src/verify/explore).

#include <string>

#include "app/commands/sim/workers.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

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

/// Exit status: 0 if all checks held, 1 if one failed, 2 for invalid files, 130 after SIGINT.
int run_explore(ExploreOptions options);

}  // namespace ovid::app
