#pragma once
// What the simulator needs for a run that a command line or a recording describes.

#include <string>
#include <variant>

#include "app/commands/sim/sim_command.hpp"
#include "core/record/entry.hpp"
#include "ovid/base/time.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::app {

/// Of a scenario with this text; or what is wrong with it.
std::variant<sim::Setting, std::string> setting_of(const SimOptions& options,
                                                   const std::string& scenario);

/// Of the run that has these inputs; or why this program cannot do it.
struct Repetition {
  sim::Setting setting;
  base::Duration length;
};
std::variant<Repetition, std::string> repetition_of(const record::Inputs& inputs,
                                                    const AgentKinds& kinds);

}  // namespace ovid::app
