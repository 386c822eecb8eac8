#pragma once
// Collects what is wrong with one agent of a file while it is read, so that reading goes on after a
// mistake.

#include <string>
#include <utility>
#include <vector>

#include "replication/config/json.hpp"
#include "replication/config/mistake.hpp"

namespace ovid::config {

class Complaints {
 public:
  /// `all` is borrowed. `agent` is the agent's key in the file.
  Complaints(std::vector<Mistake>& all, std::string agent) : all_(all), agent_(std::move(agent)) {}

  void add(int line, std::string key, std::string what, std::string right);
  /// The value is of the wrong kind, or out of range.
  void add_unfit(const Json& value, std::string key, std::string right);

  /// The members of an object in their order. A key that is there again is a mistake; the first
  /// member counts. `path` leads to the object: "attrs.", or "" for the agent itself.
  std::vector<const Json*> members(const Json& object, const std::string& path);

 private:
  std::vector<Mistake>& all_;
  std::string agent_;
};

}  // namespace ovid::config
