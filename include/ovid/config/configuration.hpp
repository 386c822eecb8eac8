#pragma once
// A grid that is made of agents: who they are, in which boxes they live, and whom their virtual
// destinations stand for. Read from a file (config/reader.hpp) or put together by a program. After
// Altinbuken and van Renesse, "Ovid: A Software-Defined Distributed Systems Framework",
// HotCloud'16.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ovid/base/virtual_id.hpp"
#include "ovid/config/attributes.hpp"

namespace ovid::config {

/// Ids and ports of agents are 0..65535.
inline constexpr int kIdMax = 65535;

/// An agent's name in its configuration. Agents never see it: they send to virtual ids.
struct PhysicalId {
  std::uint16_t value = 0;
  auto operator<=>(const PhysicalId&) const = default;
};

using base::VirtualId;

/// Where a message goes in: an agent, and the port by which it knows what the message is about.
struct Target {
  PhysicalId agent;
  std::uint16_t port = 0;
  auto operator<=>(const Target&) const = default;
};

/// The targets of a virtual id: at least one, in the order of the file, none twice.
using Routes = std::map<VirtualId, std::vector<Target>>;

/// A process that hosts agents, named by its address.
struct Box {
  /// "127.0.0.1:5000", "[::1]:5001" or "host.example:5002": the same on every machine. Of several
  /// spellings in a file, the first one.
  std::string name;
  std::string host;  ///< numeric, without brackets; what a host name stands for on this machine
  std::uint16_t port = 0;  ///< TCP, never 0
  bool operator==(const Box&) const = default;
};

struct AgentPlan {
  std::string type;     ///< AgentType::name
  std::size_t box = 0;  ///< its place in Configuration::boxes
  Attributes attributes;
  Routes routes;
  int line = 0;            ///< of the file; 0: there is none
  std::string protocol{};  ///< AgentType::protocol
  bool operator==(const AgentPlan&) const = default;
};

struct Configuration {
  /// By name, in byte order. A box's place is its node's id, so all boxes count alike.
  std::vector<Box> boxes;
  std::map<PhysicalId, AgentPlan> agents;
  bool operator==(const Configuration&) const = default;
};

}  // namespace ovid::config
