#pragma once

// Loads the code that the applications of a service ran before, for `ovid explore --upgrade-from`.
// In every language it runs in child processes (docs/internals/worker-protocol.md).

#include <cstdint>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "verify/explore/model.hpp"

namespace ovid::app {

/// Returns an entry for each application of the service. One that the previous service file lacks
/// has the new code on both sides of the upgrade. Throws base::CannotStart.
explore::Releases load_previous_release(const config::Configuration& service,
                                        const AgentKinds& kinds, const std::string& directory);

/// What that function needs from the loader of "python:" types. Each type must be loaded.
class PreviousPython {
 public:
  enum class Workload : std::uint8_t { None, OfModule, OfTest };

  virtual ~PreviousPython() = default;
  virtual Workload workload_source(const config::Configuration& service,
                                   const config::AgentPlan& plan) const = 0;
  /// Returns the command of a worker that imports `module` from `directory` in place of `type`.
  virtual std::vector<std::string> previous_command(const std::string& type,
                                                    const std::string& directory,
                                                    const std::string& module) const = 0;
};

}  // namespace ovid::app
