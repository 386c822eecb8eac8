#pragma once
// An agent whose steps somebody sees who judges several agents together: for simulations.

#include <memory>
#include <utility>

#include "core/agent/observed.hpp"
#include "ovid/agent/promises.hpp"
#include "ovid/config/configuration.hpp"
#include "replication/cluster/machine/instance.hpp"

namespace ovid::box {

/// Shows a step of a service's agent to its invariants.
inline void show_step(agent::Promises& promises, config::PhysicalId id, const agent::Event& event,
                      const cluster::Step& step) {
  promises.turn_of(id.value);
  promises.event(event);
  for (const cluster::Operation& each : step.operations)
    if (!each.counts_discards()) promises.effect(effect_of(each));
  if (step.end != cluster::Step::End::Normal)
    promises.effect(agent::CrashNode{
        step.end == cluster::Step::End::Crash ? agent::Crash::AtOnce : agent::Crash::WhenSent});
  promises.stepped();
}

class Judged final : public agent::Observed {
 public:
  Judged(std::unique_ptr<agent::Agent> agent, config::PhysicalId id,
         std::shared_ptr<agent::Promises> promises)
      : Observed(std::move(agent)), id_(id), promises_(std::move(promises)) {}

 private:
  bool begins(const agent::Event& event) override {
    promises_->turn_of(id_.value);
    promises_->event(event);
    return true;
  }
  bool does(const agent::Effect& effect) override {
    promises_->effect(effect);
    return true;
  }
  void ended() override { promises_->stepped(); }

  const config::PhysicalId id_;
  const std::shared_ptr<agent::Promises> promises_;
};

/// Tells the simulator which of these promises was broken, after a step of any agent.
class Judgement final : public agent::Promises {
 public:
  explicit Judgement(std::shared_ptr<const agent::Promises> promises)
      : promises_(std::move(promises)) {}
  void event(const agent::Event&) override {}
  void effect(const agent::Effect&) override {}
  void stepped() override {
    if (const auto& what = promises_->violation()) broken(*what);
  }

 private:
  const std::shared_ptr<const agent::Promises> promises_;
};

}  // namespace ovid::box
