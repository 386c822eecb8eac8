#pragma once
// An agent whose steps somebody sees from outside. Who that is derives from this.

#include <memory>
#include <utility>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/discard_counter.hpp"
#include "ovid/agent/effect.hpp"

namespace ovid::agent {

class Observed : public Agent {
 public:
  explicit Observed(std::unique_ptr<Agent> agent) : agent_(std::move(agent)) {}

  bool needs_store() const final { return agent_->needs_store(); }

  void step(const Event& event, Effects& effects) override {
    if (!begins(event)) return;
    Seen seen(*this, effects);
    agent_->step(event, seen);
    ended();
  }

 private:
  /// False: the agent is not stepped.
  virtual bool begins(const Event& event) = 0;
  /// Before the effect happens. False: it does not.
  virtual bool does(const Effect& effect) = 0;
  /// Not called if the agent has thrown.
  virtual void ended() = 0;

  class Seen final : public AsValues, public DiscardCounter {
   public:
    Seen(Observed& observed, Effects& effects) : observed_(observed), effects_(effects) {}
    StepTime step_time() override { return effects_.step_time(); }
    std::uint32_t choose(std::uint32_t count) override { return effects_.choose(count); }
    void count_discard(VirtualId route) override { report_discard(effects_, route); }

   private:
    void done(Effect effect) override {
      if (observed_.does(effect)) perform(std::move(effect), effects_);
    }

    Observed& observed_;
    Effects& effects_;
  };

  const std::unique_ptr<Agent> agent_;
};

}  // namespace ovid::agent
