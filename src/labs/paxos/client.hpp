#pragma once
// Somebody who brings texts to replicas, as an agent of a configuration.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/agent.hpp"

namespace ovid::paxos {

/// Ports: 1 replicas, 9 a controller ("issue <text>"). It asks one replica, and another one if that
/// is lost or takes long. In mode Script it has a text of its own every second.
class Client final : public agent::Agent {
 public:
  enum class Mode : std::uint8_t { Manual, Script };

  /// `self` is the virtual id by which the replicas know it; `replicas` are virtual ids.
  Client(std::uint16_t self, std::vector<std::uint16_t> replicas, Mode mode)
      : self_(self), replicas_(std::move(replicas)), mode_(mode) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void hear(std::string_view answer, agent::Effects& effects);
  void issue(std::string text, agent::Effects& effects);
  void work(agent::Effects& effects);
  void ask(agent::Effects& effects);

  const std::uint16_t self_;
  const std::vector<std::uint16_t> replicas_;
  const Mode mode_;
  std::optional<std::uint64_t> number_;  // of the last request; unknown at first
  std::deque<std::string> texts_;        // the first one is under way if `asked_`
  bool asked_ = false;
  std::size_t replica_ = 0;  // that it asks
  std::uint32_t tries_ = 0;
  std::uint32_t queries_ = 0;    // sent for the number; each may still get a reply
  std::uint32_t conflicts_ = 0;  // replies saying that the present number is the last one
  std::uint64_t written_ = 0;    // texts of its own
};

}  // namespace ovid::paxos
