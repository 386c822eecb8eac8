#pragma once
// `ovid linearizable`: decides whether what clients have seen of a store can be explained by one
// store that does one thing at a time.

#include <optional>
#include <string>
#include <vector>

#include "analysis/history/reading.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct LinearizableOptions {
  std::vector<std::string> paths;       ///< one history, or recordings and folders with recordings
  std::string agents;                   ///< of a service, separated by commas
  std::string configuration;            ///< of the boxes in the recordings; may be empty
  std::string history;                  ///< gets the history as JSON Lines; empty: none
  std::optional<history::Model> model;  ///< none: any operations
  int seconds = 60;                     ///< the search ends after this time
  int mib = 1024;                       ///< the search ends if it needs more memory
  std::string output;                   ///< for a drawing; empty: none
  AgentKinds kinds{};                   ///< that the configuration may name
};

void declare_linearizable(CLI::App& linearizable, LinearizableOptions& options);

/// Exit status: 0 linearizable, 1 not, 2 the file cannot be read or is no history, or the drawing
/// cannot be written, 3 undecided within the time and the memory.
int run_linearizable(const LinearizableOptions& options);

}  // namespace ovid::app
