#pragma once
// Gives a ticket to each customer who asks: 1, 2, 3 and so on.

#include <string>
#include <variant>

#include <ovid/agent/agent.hpp>

/// A message on port n is a request; the ticket is sent to virtual id n.
class Dispenser final : public ovid::agent::Agent {
 public:
  bool needs_store() const override { return true; }

  void step(const ovid::agent::Event& event, ovid::agent::Effects& effects) override {
    if (const auto* start = std::get_if<ovid::agent::Start>(&event)) {
      if (const auto last = start->recovered->checkpoint) last_ = std::stoi(std::string(*last));
    } else if (const auto* question = std::get_if<ovid::agent::Delivery>(&event)) {
      const std::string ticket = std::to_string(++last_);
      const ovid::agent::VirtualId customer{question->port.value};
      effects.checkpoint(ticket);
      effects.send(ovid::agent::Route{customer}, ticket);
    }
  }

 private:
  int last_ = 0;
};
