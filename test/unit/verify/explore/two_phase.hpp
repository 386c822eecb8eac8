#pragma once

// Two-phase commit, step for step as in Lamport's TwoPhase.tla. Timers are its spontaneous steps.

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "ovid/agent/explore.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::two_phase {

inline constexpr agent::TimerId kProceed{1};
inline constexpr agent::TimerId kAbort{2};
inline constexpr agent::Route kOthers{{1}};

class ResourceManager final : public agent::Agent, public agent::Comparable {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (std::holds_alternative<agent::Start>(event)) {
      effects.timer(kProceed, {}, {});
      effects.timer(kAbort, {}, {});
    } else if (const auto* timer = std::get_if<agent::Timer>(&event)) {
      enter(timer->id == kProceed ? "prepared" : "aborted", effects);
      if (timer->id == kProceed) effects.send(kOthers, "prepared");
    } else if (const auto* decision = std::get_if<agent::Delivery>(&event)) {
      enter(std::string(decision->contents), effects);
    }
  }
  std::string comparable_state() const override { return state_; }

 private:
  void enter(const std::string& state, agent::Effects& effects) {
    effects.cancel(kProceed);
    effects.cancel(kAbort);
    effects.note(base::Severity::Info, state_ = state);
  }

  std::string state_ = "working";
};

class TransactionManager final : public agent::Agent, public agent::Comparable {
 public:
  /// With a quorum below the number of resource managers, it is wrong.
  explicit TransactionManager(std::int64_t quorum) : quorum_(quorum) {}

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (std::holds_alternative<agent::Start>(event)) {
      effects.timer(kAbort, {}, {});
    } else if (const auto* timer = std::get_if<agent::Timer>(&event)) {
      effects.cancel(kProceed);
      effects.cancel(kAbort);
      effects.send(kOthers, state_ = timer->id == kProceed ? "committed" : "aborted");
    } else if (const auto* vote = std::get_if<agent::Delivery>(&event); vote && state_ == "init") {
      prepared_ |= 1U << vote->port.value;
      if (__builtin_popcount(prepared_) >= quorum_) effects.timer(kProceed, {}, {});
    }
  }
  std::string comparable_state() const override { return state_ + std::to_string(prepared_); }

 private:
  const std::int64_t quorum_;
  std::string state_ = "init";
  unsigned prepared_ = 0;
};

class Consistency final : public agent::Promises,
                          public agent::Comparable,
                          public agent::SearchConditions {
 public:
  void event(const agent::Event& /*event*/) override {}
  void effect(const agent::Effect& effect) override {
    const auto* note = std::get_if<agent::Note>(&effect);
    committed_ |= note && note->text == "committed";
    aborted_ |= note && note->text == "aborted";
  }
  void stepped() override {
    if (committed_ && aborted_) broken("one manager has committed and another has aborted");
  }
  std::string invariant_names() const override { return "consistency"; }
  std::string comparable_state() const override {
    return fmt::format("{}{}", committed_, aborted_);
  }
  std::map<std::string, bool> sometimes() const override { return {{"commits", committed_}}; }

 private:
  bool committed_ = false;
  bool aborted_ = false;
};

inline app::AgentKinds kinds() {
  app::AgentKinds all = app::kinds_of_ovid();
  all.push_back(
      {.type = {.name = "rm"},
       .make = [](const config::Attributes&) { return std::make_unique<ResourceManager>(); },
       .promises = [](const config::Configuration&) { return std::make_unique<Consistency>(); }});
  all.push_back({.type = {.name = "tm",
                          .attributes = {{.name = "quorum",
                                          .kind = config::AttributeKind::Number,
                                          .max = 30}}},
                 .make = [](const config::Attributes& attributes) {
                   return std::make_unique<TransactionManager>(attributes.number("quorum"));
                 }});
  return all;
}

inline std::string service(int managers, int quorum) {
  std::string text = "name = \"commit\"\n[boxes]\na = \"127.0.0.1:5401\"\n";
  std::string targets;
  for (int n = 1; n <= managers; ++n) {
    text += fmt::format("[agents.rm{0}]\ntype = \"rm\"\nroutes = {{ 1 = \"tm:{0}\" }}\n", n);
    targets += fmt::format("\"rm{}:1\",", n);
  }
  return text +
         fmt::format(
             "[agents.tm]\ntype = \"tm\"\nattrs = {{ quorum = {} }}\nroutes = {{ 1 = [{}] }}\n",
             quorum, targets);
}

}  // namespace ovid::two_phase
