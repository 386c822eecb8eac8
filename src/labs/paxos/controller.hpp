#pragma once
// Somebody at a terminal who tries out replicas and clients, as an agent of a configuration.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/agent.hpp"

namespace ovid::paxos {

/// Passes commands on: `req <client> <text>`, `dump`, `skip <replica> <slot>`, `kill <port>`, and
/// `exit`. Boxes are named by port, as in the Go implementation: that of replica i is 5000 + i,
/// that of client i 8000 + i. `start <port>` is for `ovid grid`, which knows how to start a box.
class Controller final : public agent::Agent {
 public:
  static constexpr std::uint16_t kReplicaPorts = 5000;
  static constexpr std::uint16_t kClientPorts = 8000;

  /// Virtual ids.
  Controller(const std::vector<std::uint16_t>& replicas, const std::vector<std::uint16_t>& clients)
      : replicas_(replicas.begin(), replicas.end()), clients_(clients.begin(), clients.end()) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void obey(std::string_view line, agent::Effects& effects);
  /// Whoever is not up gets it when they are.
  void bring(std::uint16_t to, std::string text, agent::Effects& effects);
  void notice(const agent::Reach& reach, agent::Effects& effects);

  const std::set<std::uint16_t> replicas_;
  const std::set<std::uint16_t> clients_;
  std::set<std::uint16_t> up_;
  std::map<std::uint16_t, std::vector<std::string>> waiting_;  // by those who are not up
};

}  // namespace ovid::paxos
