#pragma once

// `ovid features`: the optional features of this build.

#include <string>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// One line for each feature: a word that names it, "yes" or "no", and a description.
std::string feature_table(const AgentKinds& kinds);

}  // namespace ovid::app
