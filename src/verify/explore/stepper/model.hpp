#pragma once
// What the page of `ovid explore --serve` needs of the explorer. It keeps no position: the page
// sends the whole schedule each time, so going back and branching cost the model nothing.

#include <string>
#include <string_view>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "ovid/agent/describe.hpp"
#include "verify/explore/language.hpp"

namespace ovid::stepper {

/// Steps from the initial state, each as a line of a counterexample file.
using Schedule = std::vector<std::string>;

struct Choice {
  std::string step;    ///< empty for a message that must wait
  std::string verb;    ///< "deliver", "lose", "repeat", "fire", "call", "restart" ...
  std::string agent;   ///< whom it happens to; may be empty
  std::string peer{};  ///< the sender of a message or a request, or the other end of a channel
  std::string text{};  ///< the message, timer or request
};

struct Position {
  struct Agent {
    std::string name;
    agent::Describing::Fields fields{};
    bool has_crashed = false;
  };
  std::vector<Agent> agents{};
  std::vector<Choice> choices{};  ///< those that are enabled
  std::vector<observe::AgentEvent> events{};
  std::string violation{};
  std::vector<explore::CheckStatus> checks{};
  /// For each choice of an agent in the last step, and each option: the step that would take it
  /// instead. Empty for the one that was taken.
  std::vector<std::vector<std::string>> alternatives{};
};

struct Found {
  Schedule schedule{};  ///< from the initial state to a violation; empty if none was found
  std::string summary{};
};

/// Called on one thread. Throws std::exception with a text for the user, for example if a step is
/// not enabled.
class Model {
 public:
  virtual ~Model() = default;
  virtual Position after(const Schedule& schedule) = 0;
  virtual Found search_from(const Schedule& schedule) = 0;
  // Counterexample files.
  virtual Schedule parse(std::string_view file) = 0;
  virtual std::string file_of(const Schedule& schedule) = 0;
};

}  // namespace ovid::stepper
