#pragma once
// Whose values a store contains. Every file of a store says it, so that a node never starts with
// the values of another one.

#include <compare>
#include <cstdint>
#include <string>

namespace ovid::store {

/// An agent's place in its node, counted from 0 (agent::AgentId has the same value).
struct AgentNumber {
  std::uint16_t value = 0;
  auto operator<=>(const AgentNumber&) const = default;
};

struct Identity {
  std::string grid;         ///< the grid's name; may be empty; less than 64 KiB
  std::uint32_t nodes = 0;  ///< of the grid
  std::uint16_t node = 0;
  std::string agents;  ///< the names of the node's agents in their order; less than 64 KiB
  bool operator==(const Identity&) const = default;
};

/// For people: "node 3 of 5, grid lab, agents paxos,log".
std::string text_of(const Identity& identity);

}  // namespace ovid::store
