#pragma once
// A configuration as a picture: boxes, the agents in them, and arrows for their routes. An arrow's
// label is "20:100" for what is sent to virtual id 20 and arrives on port 100.

#include <map>
#include <string>
#include <utility>

#include "ovid/config/configuration.hpp"

namespace ovid::config {

/// From one agent to another, with the labels of all routes between them.
using Arrows = std::map<std::pair<PhysicalId, PhysicalId>, std::string>;
Arrows arrows_of(const Configuration& configuration);

/// For `dot` of Graphviz (https://graphviz.org/doc/info/lang.html).
std::string dot_of(const Configuration& configuration);

/// An SVG image with a layout of our own: all agents below each other, arrows down at the right and
/// up at the left.
std::string svg_of(const Configuration& configuration);

/// A route is written "20 -> 30:100 40:100": what the agent sends to virtual id 20 goes to agents
/// 30 and 40, each at port 100. Ends in a line feed.
std::string table_of(const Configuration& configuration);

}  // namespace ovid::config
