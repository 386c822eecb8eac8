#pragma once

// An agent that owns the process of a Maelstrom node. Instance i of its set is the node n(i-1), and
// the calls that it takes come from the client c(i-1), so any node can answer them.

#include <memory>
#include <optional>
#include <string>

#include "ovid/agent/agent.hpp"
#include "ovid/config/attributes.hpp"
#include "verify/maelstrom/options.hpp"

namespace ovid::maelstrom {

/// Marks a simulated request as a final read. The program does not see it.
inline constexpr const char* kFinalMember = "final?";

/// Returns the options that an agent's attributes imply: the nodes of its set, its workload (which
/// may be empty) and its consistency model.
TestOptions options_of(const config::Attributes& attributes);

/// With a directory, the program runs there in real time. Otherwise it runs in virtual time.
std::unique_ptr<agent::Agent> make_exec_agent(const std::string& path,
                                              const config::Attributes& attributes,
                                              const std::optional<std::string>& directory);

}  // namespace ovid::maelstrom
