#pragma once
// The smallest agent that keeps its word: an example to read, and to begin an own one with.

#include <cstdint>

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// Adds up the whole numbers that it gets, and answers each to virtual id 1 with the sum. A sum
/// that somebody was told is never lost.
class Counter final : public agent::Agent {
 public:
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  std::int64_t sum_ = 0;
};

}  // namespace ovid::agents
