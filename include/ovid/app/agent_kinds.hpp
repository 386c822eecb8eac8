#pragma once
// The kinds of agents that a program can run: what a configuration says about them, and how they
// are made. The program's main says which there are; no kind registers itself.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/promises.hpp"
#include "ovid/agent/state.hpp"
#include "ovid/config/agent_type.hpp"
#include "ovid/config/attributes.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::entities {
class Application;
}

namespace ovid::app {

/// A seeded generator: returns a number below `bound`, which must be positive.
using RandomBelow = std::function<std::uint64_t(std::uint64_t bound)>;

/// What the simulator types at the terminal of one incarnation of an agent.
struct TerminalWorkload {
  /// The next line, or nullopt after the last one.
  std::function<std::optional<std::string>()> next{};
  /// Typed after the faults have stopped, for example to read every key.
  std::vector<std::string> final_lines{};
  /// Each line gets exactly one reply. The next line waits for it, and a run whose faults all end
  /// fails if it never comes.
  bool awaits_replies = false;
  /// For the calls of a service: the time to converge before the final lines. At most 20 s.
  base::Duration final_delay{};
};

/// The inputs of a workload. May be copied, and stays valid for the run.
struct WorkloadContext {
  const config::Configuration& grid;
  config::PhysicalId agent;
  RandomBelow random;
  std::function<std::string()> unique;  ///< a word that occurs only once in the run
};

class KindLoader;

struct AgentKind {
  config::AgentType type;
  /// Called for each agent of a box that starts. The attributes are checked, and borrowed during
  /// the call. Empty if `type.built` is false.
  std::function<std::unique_ptr<agent::Agent>(const config::Attributes& attributes)> make{};
  /// The agent gets what is typed at the terminal of its box, as lines of agent::kTerminal.
  bool talks_to_person = false;
  /// What all agents of this kind promise together, for the simulator: called once for each run, by
  /// several threads at the same time. The object gets the steps of all of them, one step after the
  /// other; with each Start a new process begins. The configuration is borrowed during the call.
  /// Empty: nothing is checked.
  std::function<std::unique_ptr<agent::Promises>(const config::Configuration& grid)> promises{};
  /// The attribute that names a file, if its agents write there what they say at their terminals.
  /// Not in the simulator. Empty: there is none.
  std::string output{};
  /// Its agents send all the time, also when nobody asks for anything.
  bool restless = false;
  /// What is typed for its agents may also be `start BOX LOSS`, `kill BOX` and `exit`, which
  /// `ovid grid` obeys.
  bool controls_boxes = false;
  /// The simulated input of an agent with `talks_to_person`, unless it has a `script` attribute.
  /// Called at each start, by several threads at once. Empty: unique words.
  std::function<TerminalWorkload(const WorkloadContext&)> workload{};
  /// Varies one seed's copy of the configuration, for example by setting attributes that make
  /// internal thresholds small. Called once for each agent, by several threads at once. It may add
  /// agents to existing boxes. May be empty.
  std::function<void(config::Configuration&, config::PhysicalId, const RandomBelow&)> randomize{};
  /// The names that its agents pass to Effects::count_state, so that `--coverage` can also list
  /// those that were never reached.
  std::vector<std::string> rare_states{};
  /// For agents of a service file.
  agent::Traits traits{};
  /// The requests of one simulated caller of an agent in a service file. Called by several threads
  /// at once. Empty: unique words, unless the agent is interactive or a route leads to it.
  std::function<TerminalWorkload(const WorkloadContext&)> calls{};
  /// For Ovid's language bindings: provides the kinds whose types `type.load` finds.
  std::shared_ptr<KindLoader> loader{};
  /// Of the code of agents in a service file, from 1. Raise it when their behavior or their saved
  /// state changes. A version must be able to start from the state that earlier ones have saved.
  std::uint32_t version = 1;
  /// For Ovid's language bindings: a hash of the code. 0: the code is part of the program.
  std::uint32_t code_hash = 0;
  /// For Ovid's language bindings: set if the agents of this kind host entities.
  std::shared_ptr<entities::Application> application{};

  /// Sets the factory of the checker (ovid/agent/invariants.hpp) that observes all agents of this
  /// kind in one simulated run. Several threads may call the factory at once.
  void set_invariants(decltype(promises) factory) { promises = std::move(factory); }
  /// An interactive agent receives the lines that are typed at the terminal of its box.
  void set_interactive(bool is_interactive = true) { talks_to_person = is_interactive; }
  /// Declares that the agents send messages even when idle, such as heartbeats. The simulator then
  /// does not expect the network to drain.
  void set_sends_periodically(bool sends = true) { restless = sends; }
};
using AgentKinds = std::vector<AgentKind>;

/// The kinds that come with Ovid. Some have the names and attributes of the Go implementation, so
/// that its files can be used.
AgentKinds kinds_of_ovid();
/// One of them, by any of its names, to be used under another name or with other promises. Throws
/// std::invalid_argument if there is none.
AgentKind kind_of_ovid(std::string_view name);

// The standard names of the two functions above.
inline AgentKinds builtin_kinds() {
  return kinds_of_ovid();
}
inline AgentKind builtin_kind(std::string_view name) {
  return kind_of_ovid(name);
}

}  // namespace ovid::app
