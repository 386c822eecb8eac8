#pragma once
// An agent whose texts for the terminal go into a file.

#include <memory>
#include <string>
#include <utility>

#include "ovid/agent/agent.hpp"

namespace ovid::app {

/// Each text replaces the one before.
class IntoFile final : public agent::Agent {
 public:
  IntoFile(std::unique_ptr<agent::Agent> agent, std::string path)
      : agent_(std::move(agent)), path_(std::move(path)) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  const std::unique_ptr<agent::Agent> agent_;
  const std::string path_;
};

}  // namespace ovid::app
