#pragma once
// Runs `dot` of Graphviz (dot(1)), if this machine has it.

#include <optional>
#include <string>

namespace ovid::app {

/// The SVG image that `dot` makes of a graph. nullopt if there is no `dot`, if it fails, or if it
/// needs more than 10 s of processor time.
std::optional<std::string> laid_out(const std::string& graph);

}  // namespace ovid::app
