#pragma once

// A real box connects only to the peers that its discovery has chosen, but all simulated nodes
// connect to each other. The gate shows the supervisor a session only while both boxes admit each
// other, which they negotiate over the session of their nodes.

#include <cstdint>
#include <map>
#include <set>

#include "replication/cluster/box/supervisor.hpp"

namespace ovid::service_sim {

class MeshGate {
 public:
  explicit MeshGate(cluster::Supervisor& supervisor) : supervisor_(supervisor) {}

  /// True if the supervisor must not get the event.
  bool intercept(const agent::Event& event, agent::Effects& effects);
  void admit(std::set<cluster::BoxNumber> peers, agent::Effects& effects);
  /// Whether the network connects the two nodes, admitted or not.
  bool reaches(cluster::BoxNumber box) const { return links_.contains(box); }

 private:
  /// Each side numbers its admissions; 0 means none. A session begins when a side has seen the
  /// other's number together with its own, so no message crosses from one session into the next.
  struct Link {
    std::uint64_t own = 0;
    std::uint64_t peer = 0;
    bool is_up = false;
  };

  void update(cluster::BoxNumber box, agent::Effects& effects);
  void announce(cluster::BoxNumber box, agent::Effects& effects);
  void set_up(cluster::BoxNumber box, bool is_up, agent::Effects& effects);

  cluster::Supervisor& supervisor_;
  agent::AgentId place_{};
  std::set<cluster::BoxNumber> admitted_;
  std::map<cluster::BoxNumber, Link> links_;
  std::uint64_t last_admission_ = 0;
};

}  // namespace ovid::service_sim
