#include "verify/sim/service/clients/scripted.hpp"

#include <variant>

#include "core/agent/forwarding.hpp"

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
  const auto* timer = std::get_if<agent::Timer>(&event);
  if (timer && timer->id == kTyping) return type(effects);
  give(event, effects);
  if (std::holds_alternative<agent::Start>(event)) effects.timer(kTyping, {}, pause_max_);
}

void Scripted::type(agent::Effects& effects) {
  if (pauses_left_ > 0) {
    if (!progress_ || !progress_->awaits_replies) --pauses_left_;
  } else {
    const bool idle = world_ && world_->idle();
    const NextLine& source = idle ? after_ : next_;
    const auto line = source ? source() : std::nullopt;
    const bool finished = !line && (idle || !after_);
    if (progress_) progress_->finished = finished;
    if (finished) return;
    if (line) {
      if (progress_) progress_->last_line = *line;
      pauses_left_ = kPausesMax;
      give(agent::Line{agent::kTerminal, *line}, effects);
    } else {
      next_ = nullptr;
    }
  }
  effects.timer(kTyping, {}, pause_max_);
}

void Scripted::give(const agent::Event& event, agent::Effects& effects) {
  Answers answers(effects, pauses_left_);
  const bool waited = pauses_left_ > 0;
  agent_->step(event, answers);
  if (progress_ && waited && pauses_left_ == 0) ++*progress_->answered;
}

}  // namespace ovid::box
