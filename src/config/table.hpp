#pragma once
// A configuration as a table in plain text: a line for each agent, and then one for each box.

#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::config {

/// A header and rows of the same length.
using Table = std::vector<std::vector<std::string>>;
std::string aligned(const Table& rows);

/// A route is written "20 -> 30:100 40:100": what the agent sends to virtual id 20 goes to agents
/// 30 and 40, each at port 100. Ends in a line feed.
std::string table_of(const Configuration& configuration);

}  // namespace ovid::config
