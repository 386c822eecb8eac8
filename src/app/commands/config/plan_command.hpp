#pragma once
// `ovid plan`: shows the agents, boxes and routes of a configuration, as a table and as a picture.

#include <string>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct PlanOptions {
  std::string file;
  std::string output = "plan.svg";
  AgentKinds kinds{};
};

void declare_plan(CLI::App& plan, PlanOptions& options);

/// Exit status: 0, 1 if the file has mistakes or the picture cannot be written, 2 if the file
/// cannot be read. Standard error says why.
int run_plan(const PlanOptions& options);

}  // namespace ovid::app
