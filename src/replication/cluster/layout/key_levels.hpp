#pragma once

// This decides which level each key of a service file needs. Every box parses an applied file, so a
// grid refuses the keys that a program of its level does not know.

#include <cstdint>
#include <string>
#include <vector>

#include "core/agent/level.hpp"
#include "core/base/error.hpp"

namespace ovid::cluster {

struct Spec;

/// A service file has this key.
struct FileKey {
  enum class Section : std::uint8_t { Top, Box, Gateway, Agent, Application };
  enum class Value : std::uint8_t { Other, List, FilledTable };

  Section section = Section::Top;
  std::string owner;  ///< The name of the box, the gateway or the agent.
  std::string name;
  Value value = Value::Other;
  std::string text{};  ///< The value, if that is a string.
};

/// Returns those that may need a level. config::keys_outside_agents() reads the rest of the file.
std::vector<FileKey> keys_of_agents(const Spec& spec);

/// Returns the lowest level that has all of these keys.
agent::Level level_for(const std::vector<FileKey>& keys);
/// Returns an error if `subject` needs a higher level than the grid's.
base::Error level_objection(const std::string& subject, agent::Level needed, agent::Level level);
/// Returns an error for each key that a grid at this level must refuse.
std::vector<std::string> level_objections(const std::vector<FileKey>& keys, agent::Level level);

}  // namespace ovid::cluster
