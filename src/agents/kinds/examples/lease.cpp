#include "agents/kinds/examples/lease.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/words.hpp"

namespace ovid::examples {
namespace {

class Lease final : public agent::Agent {
 public:
  explicit Lease(base::Duration duration) : duration_(duration) {}
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event);
        start && start->recovered->checkpoint) {
      number_ = std::stoull(std::string(*start->recovered->checkpoint));
      hold(effects);  // the last lease may still be in use
    }
    if (std::holds_alternative<agent::Timer>(event)) held_ = false;
    if (const auto* request = std::get_if<agent::Delivery>(&event)) serve(*request, effects);
    if (held_ || waiting_.empty()) return;
    effects.checkpoint(std::to_string(++number_));
    effects.send(waiting_.front().first,
                 fmt::format("{} holds lease {}", waiting_.front().second, number_));
    waiting_.pop_front();
    hold(effects);
  }

 private:
  void serve(const agent::Delivery& request, agent::Effects& effects) {
    const agent::Route caller{{request.port.value}};
    const auto [verb, argument] = base::first_word(request.contents);
    if (verb == "acquire" && !argument.empty()) {
      waiting_.emplace_back(caller, base::shown(argument));
    } else if (verb == "release") {
      effects.send(caller, argument == std::to_string(number_) && std::exchange(held_, false)
                               ? "released"
                               : "expired");
    } else {
      effects.send(caller, "usage: acquire NAME | release NUMBER");
    }
  }

  void hold(agent::Effects& effects) {
    held_ = true;
    effects.timer({1}, duration_, duration_);
  }

  const base::Duration duration_;
  std::uint64_t number_ = 0;  // the only durable state
  bool held_ = false;
  std::deque<std::pair<agent::Route, std::string>> waiting_;
};

class LeaseInvariants final : public agent::Promises {
 public:
  std::string invariant_names() const override {
    return "one holder at a time, in order of arrival";
  }
  void turn_of(std::uint16_t agent) override { lock_ = &locks_[agent]; }

  void event(const agent::Event& event) override {
    if (std::holds_alternative<agent::Start>(event)) lock_->waiting.clear();
    if (std::holds_alternative<agent::Timer>(event)) {
      if (!std::exchange(lock_->timer_set, false)) broken("a timer fired twice");
      lock_->held = false;
    }
    if (const auto* request = std::get_if<agent::Delivery>(&event);
        request && request->contents.starts_with("acquire "))
      lock_->waiting.push_back(base::shown(base::first_word(request->contents).second));
  }

  void effect(const agent::Effect& effect) override {
    lock_->timer_set |= std::holds_alternative<agent::SetTimer>(effect);
    const auto* reply = std::get_if<agent::Send>(&effect);
    if (reply && reply->contents == "released") lock_->held = false;
    if (!reply || reply->contents.find(" holds lease ") == std::string::npos) return;
    if (std::exchange(lock_->held, true) || lock_->waiting.empty() ||
        reply->contents !=
            fmt::format("{} holds lease {}", lock_->waiting.front(), ++lock_->granted))
      return broken(reply->contents + " out of turn");
    lock_->waiting.pop_front();
  }

  void stepped() override {}

 private:
  struct Lock {
    bool held = false;
    bool timer_set = false;
    int granted = 0;
    std::deque<std::string> waiting;
  };
  std::map<std::uint16_t, Lock> locks_;
  Lock* lock_ = nullptr;
};

}  // namespace

app::AgentKind lease_kind() {
  return {.type = {.name = "lease",
                   .attributes = {{.name = "duration_ms",
                                   .kind = config::AttributeKind::Number,
                                   .required = false,
                                   .preset = std::int64_t{300},
                                   .min = 1}}},
          .make =
              [](const config::Attributes& attributes) {
                return std::make_unique<Lease>(
                    std::chrono::milliseconds(attributes.number("duration_ms")));
              },
          .promises = [](const auto&) { return std::make_unique<LeaseInvariants>(); },
          .calls =
              [](const app::WorkloadContext& context) {
                const auto next = [context] {
                  return context.random(4) > 0 ? "acquire " + context.unique()
                                               : fmt::format("release {}", context.random(50));
                };
                // The simulator's callers give up on a longer queue.
                const bool is_short =
                    context.grid.agents.at(context.agent).attributes.number("duration_ms") *
                        std::ssize(context.grid.boxes) <=
                    2000;
                return app::TerminalWorkload{next, {"acquire " + context.unique()}, is_short};
              }};
}

}  // namespace ovid::examples
