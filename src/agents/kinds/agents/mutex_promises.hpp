#pragma once
// Mutual exclusion: at most one agent has the lock (agents/mutex.hpp).

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include <fmt/format.h>

#include "ovid/agent/promises.hpp"

namespace ovid::agents {

/// Of all agents with the lock in common.
class MutexPromises final : public agent::Promises {
 public:
  void turn_of(std::uint16_t agent) override { agent_ = agent; }
  void event(const agent::Event& event) override {
    // A new process has no lock.
    if (std::holds_alternative<agent::Start>(event) && holder_ == agent_) holder_.reset();
  }
  void effect(const agent::Effect& effect) override {
    const auto* note = std::get_if<agent::Note>(&effect);
    if (!note) return;
    if (note->text == "lock=free") holder_.reset();
    if (note->text != "lock=held") return;
    if (holder_) broken(fmt::format("agents {} and {} have the lock", *holder_, agent_));
    holder_ = agent_;
  }
  void stepped() override {}
  std::string invariant_names() const override { return "mutual exclusion"; }

 private:
  std::uint16_t agent_ = 0;  // whose step it is
  std::optional<std::uint16_t> holder_;
};

}  // namespace ovid::agents
