#pragma once
// The `instances` transformation, and the routes that connect peers.
//
// Each agent that has peers gets one number. It is both the route that leads to the agent and the
// port on which its messages arrive, so any message can be answered. The number follows from the
// agent's name, and therefore survives changes to the rest of the file.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::config {

/// A set needs a channel for each pair of its instances.
inline constexpr int kInstancesMax = 64;

/// Collects who talks to whom while the agents are read, and then writes the routes.
class PeerWiring {
 public:
  /// Connects the instance with those that were added to its set before, and with itself.
  void add_instance(PhysicalId agent, const std::string& set, int id);
  bool is_instance(PhysicalId agent) const { return instances_.contains(agent); }
  /// In both directions.
  void connect(PhysicalId one, PhysicalId other);
  /// Marks a route's target whose port is to identify the sender.
  static constexpr std::uint16_t kSendersPort = kIdMax;

  /// Adds routes and attributes (ovid/agent/peers.hpp). Every agent must be valid.
  void write(Configuration& service);

 private:
  void number_agents(const Configuration& service);
  void describe(const Configuration& service, PhysicalId agent, Attributes& attributes) const;

  std::map<PhysicalId, std::pair<std::string, int>> instances_;
  std::map<PhysicalId, std::set<PhysicalId>> peers_;
  std::map<PhysicalId, std::uint16_t> numbers_;
  /// By instance and explicit port: who sends to it.
  std::map<PhysicalId, std::map<std::uint16_t, std::set<PhysicalId>>> senders_;
};

}  // namespace ovid::config
