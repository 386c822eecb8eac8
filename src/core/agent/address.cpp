#include "ovid/agent/address.hpp"

#include <fmt/format.h>

#include "core/base/match.hpp"

namespace ovid::agent {

std::string text_of(const Address& address) {
  if (address.agent == AgentId{}) return fmt::format("{}", address.node.value);
  return fmt::format("{}/{}", address.node.value, address.agent.value);
}

std::string text_of(const Destination& destination) {
  return std::visit(base::Match{
                        [](const Everybody&) -> std::string { return "everybody"; },
                        [](const Address& e) { return text_of(e); },
                        [](const Route& e) { return fmt::format("route {}", e.to.value); },
                        [](const OneOf& e) { return fmt::format("one of route {}", e.to.value); },
                    },
                    destination);
}

}  // namespace ovid::agent
