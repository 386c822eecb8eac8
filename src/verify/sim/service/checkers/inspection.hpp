#pragma once

// Shows the agents to the invariants that read them (agent::Inspector). A replica may run ahead of
// its log, lag behind it or be down, so these are copies that take each committed step once.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ovid/agent/explore.hpp"
#include "replication/cluster/machine/machine.hpp"

namespace ovid::service_sim {

class Inspection {
 public:
  /// Borrows the invariants, and ignores those that are no inspector.
  void add(agent::Promises* invariants);
  bool empty() const { return inspectors_.empty(); }
  /// For each step that a replica of a C++ agent applies, before the invariants see it.
  void follow(const cluster::Machine& machine, const cluster::Input& input);
  bool has_started(const std::string& agent) const { return shown_.contains(agent); }
  /// Returns the first violation.
  std::optional<std::string> check();

 private:
  struct Copy {
    std::optional<cluster::Instance> instance;
    std::uint64_t life = 0;
    std::map<std::uint64_t, std::uint64_t> steps;  // taken, by life
  };

  std::vector<agent::Inspector*> inspectors_;
  std::map<cluster::GroupId, Copy> copies_;
  agent::Inspector::Agents shown_;
};

}  // namespace ovid::service_sim
