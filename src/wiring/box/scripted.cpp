#include "wiring/box/scripted.hpp"

#include <variant>

#include "wiring/box/forwarding.hpp"

namespace ovid::box {
namespace {

class Answers final : public Forwarding {
 public:
  Answers(agent::Effects& to, int& pauses_left) : Forwarding(to), pauses_left_(pauses_left) {}

  void reply(base::ClientId client, base::Rope text) override {
    if (client == agent::kTerminal) pauses_left_ = 0;
    Forwarding::reply(client, std::move(text));
  }

 private:
  int& pauses_left_;
};

}  // namespace

void Scripted::step(const agent::Event& event, agent::Effects& effects) {
  const auto* gone = std::get_if<agent::ClientGone>(&event);
  if (gone && gone->client == agent::kTerminal) {
    next_ = after_;
    return after_ ? void() : effects.cancel(kTyping);
  }
  const auto* timer = std::get_if<agent::Timer>(&event);
  if (timer && timer->id == kTyping) return type(effects);
  give(event, effects);
  if (std::holds_alternative<agent::Start>(event)) effects.timer(kTyping, {}, pause_max_);
}

void Scripted::type(agent::Effects& effects) {
  if (pauses_left_ > 0) {
    --pauses_left_;
  } else {
    const auto line = next_();
    if (!line) return;
    pauses_left_ = kPausesMax;
    give(agent::Line{agent::kTerminal, *line}, effects);
  }
  effects.timer(kTyping, {}, pause_max_);
}

void Scripted::give(const agent::Event& event, agent::Effects& effects) {
  Answers answers(effects, pauses_left_);
  agent_->step(event, answers);
}

}  // namespace ovid::box
