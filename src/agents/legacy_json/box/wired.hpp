#pragma once
// Puts an agent of a configuration into a node: what it sends to virtual ids goes to the agents to
// which its routing table leads, and it learns at which port a message arrives and how many agents
// each route reaches, but never where they are.

#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/agent.hpp"

namespace ovid::box {

/// The receiver of a message, and the port at which it arrives there.
struct Target {
  agent::Address to;
  agent::Port port;
  auto operator<=>(const Target&) const = default;
};
/// A route without targets leads nowhere.
using RoutingTable = std::map<agent::VirtualId, std::vector<Target>>;

/// Between two of these a message's contents begin with the port in decimal and a blank.
///
/// What an agent sends to a virtual id without a route is dropped, with one note for each id. One
/// that sends to everybody or to an address breaks the contract, and one that sends more than
/// agent::kContentsBytesMax bytes together with the port.
class Wired final : public agent::Agent {
 public:
  Wired(std::unique_ptr<agent::Agent> agent, RoutingTable routes)
      : agent_(std::move(agent)), routes_(std::move(routes)) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void give(const agent::Event& event, agent::Effects& effects);
  void start(const agent::Start& start, agent::Effects& effects);
  void deliver(const agent::Message& message, agent::Effects& effects);
  void reach(agent::Effects& effects);
  bool is_up(const Target& target) const { return up_.contains(target.to.node); }
  void send(const agent::Destination& to, std::string_view contents, agent::Effects& effects);
  /// Null if there is none.
  const std::vector<Target>* route(agent::VirtualId to, agent::Effects& effects);

  const std::unique_ptr<agent::Agent> agent_;
  const RoutingTable routes_;
  std::set<base::NodeId> up_;                // with this node
  std::map<agent::VirtualId, int> reached_;  // what the agent was told last; absent: 0
  std::set<agent::VirtualId> missing_;       // ids without a route that were noted
};

}  // namespace ovid::box
