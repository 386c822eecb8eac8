#pragma once
// Matches the stores in a data directory to a configuration that may have been edited since they
// were written. Data belongs to an agent; docs/json/configuration.md has the effect of each edit.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/legacy_json/box/stored_agents.hpp"
#include "agents/legacy_json/interface.hpp"

namespace ovid::app {

/// Used while a box starts.
class BoxData {
 public:
  using Warn = std::function<void(const std::string&)>;

  BoxData(compat::BoxInDirectory box, const std::vector<node::Hosted>& agents, Warn warn);

  /// The box's directory, which may be named after another spelling of its address.
  std::string path() const { return path_of(homes_[box_.box]); }
  void adapt(const disk::Folder& folder, const store::Identity& owner, std::uint64_t salt);
  /// Instead of adapt(), for a box that no longer needs a store.
  void warn_of_unused_data();

 private:
  void find_departed(const AgentStore& own);
  void find_elsewhere(const std::string& directory);
  void find_empty_partners(const AgentStore& own);
  std::string take_added_like(const std::string& agent);
  bool is_at_home(const std::string& directory, const std::string& agent) const;
  std::string path_of(const std::string& directory) const;
  std::string command(const std::vector<std::string>& arguments) const;

  const compat::BoxInDirectory box_;
  Warn warn_;
  std::vector<std::string> directories_;           // of all stores that are named after an address
  std::vector<std::string> homes_;                 // the directory of each box
  std::map<std::string, config::PhysicalId> ids_;  // of all agents, by name
  std::set<std::string> stateful_;                 // agents of this box that need a store
  std::set<std::string> added_;  // those that neither its store lists nor a conflict mentions
  std::vector<std::string> conflicts_;
};

}  // namespace ovid::app
