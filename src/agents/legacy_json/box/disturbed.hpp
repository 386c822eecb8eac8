#pragma once
// Loses and delays messages between agents, to see what a protocol makes of that. Links between
// nodes stay exact.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "agents/legacy_json/interface.hpp"
#include "core/base/random.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::box {

using compat::Disturbance;

/// An agent whose messages suffer from that. Its timers must be below kTimersMin. Like any message,
/// a delayed one is never delivered in a later session than the one in which it was sent.
class Disturbed final : public agent::Agent {
 public:
  static constexpr std::uint32_t kTimersMin = std::uint32_t{1} << 31;

  /// `random` is borrowed.
  Disturbed(std::unique_ptr<agent::Agent> agent, const Disturbance& disturbance,
            base::RandomSource& random)
      : agent_(std::move(agent)), disturbance_(disturbance), random_(random) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  struct Delayed {
    agent::Destination to;
    std::string contents;
  };

  bool is_unreachable(const agent::Destination& to) const;
  void send(const agent::Destination& to, std::string_view contents, agent::Effects& effects);

  const std::unique_ptr<agent::Agent> agent_;
  const Disturbance disturbance_;
  base::RandomSource& random_;
  std::map<std::uint32_t, Delayed> delayed_;  // by timer
  std::set<base::NodeId> up_;                 // with this node
  std::uint32_t next_ = 0;
};

}  // namespace ovid::box
