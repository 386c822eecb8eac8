#pragma once
// Somebody who types, where nobody does: for simulations.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/describe.hpp"
#include "verify/sim/control.hpp"

namespace ovid::box {

/// Types lines at the terminal of an agent, whose timers must be below kTyping, until the
/// workload ends. Somebody who gets no answer waits a while, but not for ever.
class Scripted final : public agent::Agent, public agent::Describing {
 public:
  static constexpr agent::TimerId kTyping{(std::uint32_t{1} << 31) - 1};
  /// So many pauses an answer may take.
  static constexpr int kPausesMax = 20;
  /// nullopt: no further lines.
  using NextLine = std::function<std::optional<std::string>()>;

  /// Lets the simulator follow a script from outside the process.
  struct Progress {
    bool awaits_replies = false;        ///< wait for each reply without a limit
    std::uint64_t* answered = nullptr;  ///< counts the lines that got a reply
    std::string last_line{};
    bool finished = false;  ///< there are no further lines, and none is waited for
  };

  /// The pauses between two lines are up to `pause_max`. If there is `after`, these lines follow
  /// once `world` is idle. `world` and `progress` are borrowed, and may be null.
  Scripted(std::unique_ptr<agent::Agent> agent, NextLine next, base::Duration pause_max,
           sim::Control* world = nullptr, NextLine after = {}, Progress* progress = nullptr)
      : agent_(std::move(agent)),
        next_(std::move(next)),
        after_(std::move(after)),
        pause_max_(pause_max),
        world_(world),
        progress_(progress) {}

  bool needs_store() const override { return agent_->needs_store(); }
  void step(const agent::Event& event, agent::Effects& effects) override;
  std::string describe_timer(agent::TimerId id) const override {
    return id == kTyping ? "user" : Describing::describe_timer(id);
  }

 private:
  void type(agent::Effects& effects);
  void give(const agent::Event& event, agent::Effects& effects);

  const std::unique_ptr<agent::Agent> agent_;
  NextLine next_;
  const NextLine after_;
  const base::Duration pause_max_;
  sim::Control* const world_;
  Progress* const progress_;
  int pauses_left_ = 0;  // for an answer; 0: none is waited for
};

}  // namespace ovid::box
