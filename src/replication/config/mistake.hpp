#pragma once
// What is wrong in a file, where, and what would be right in its place.

#include <string>
#include <string_view>
#include <vector>

namespace ovid::config {

struct Mistake {
  int line = 0;       ///< from 1
  std::string agent;  ///< its key in the file; empty: the mistake is in no agent
  std::string key;    ///< within the agent, such as "routes.2"; may be empty
  std::string what;
  std::string right;
  bool operator==(const Mistake&) const = default;
};

/// One line, whatever the file contains: "grid.json:9: agent 30: routes.2: there is no agent 320;
/// right would be 100, 200 or 300".
std::string text_of(const Mistake& mistake, std::string_view file);

/// "a", "a or b", "a, b or c"; at least one.
std::string either_of(const std::vector<std::string>& choices);

}  // namespace ovid::config
