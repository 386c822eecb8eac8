#include "agents/kinds/agents/mutex.hpp"

#include <algorithm>
#include <variant>

#include <fmt/format.h>

#include "core/agent/terminal_text.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr agent::VirtualId kOthers{1};

}  // namespace

void Mutex::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* line = std::get_if<agent::Line>(&event)) obey(line->text, effects);
  if (const auto* reach = std::get_if<agent::Reach>(&event)) {
    all_are_here_ = reach->to == kOthers && static_cast<std::size_t>(reach->agents) == others_;
    if (waits_) request(effects);
  }
  if (const auto* message = std::get_if<agent::Delivery>(&event)) hear(message->contents, effects);
}

void Mutex::obey(std::string_view line, agent::Effects& effects) {
  if (line == "lock" && !own_) {
    request(effects);
  } else if (line == "unlock" && has_lock_) {
    requests_.erase(*own_);
    own_.reset();
    has_lock_ = false;
    effects.note(base::Severity::Info, "lock=free");
    tell("release", effects);
  } else {
    print(effects, own_ ? "unlock, once you have the lock" : "lock");
  }
  look(effects);
}

void Mutex::request(agent::Effects& effects) {
  waits_ = !all_are_here_;
  if (waits_) return;
  tell("request", effects);
  own_ = Stamp(clock_, id_);
  requests_.insert(*own_);
}

/// "<what> <clock> <sender>", to all the others.
void Mutex::tell(std::string_view what, agent::Effects& effects) {
  effects.send(agent::Route{kOthers}, fmt::format("{} {} {}", what, ++clock_, id_));
}

void Mutex::hear(std::string_view message, agent::Effects& effects) {
  const auto [what, rest] = base::first_word(message);
  const auto [clock, sender] = base::first_word(rest);
  const auto at = base::numbers::whole<std::uint64_t>(clock);
  const auto from = base::numbers::whole<std::uint16_t>(sender);
  if (!at || !from) return;
  clock_ = std::max(clock_, *at);
  latest_[*from] = {*at, *from};
  if (what == "request") {
    requests_.insert({*at, *from});
    tell("acknowledge", effects);
  }
  if (what == "release")
    std::erase_if(requests_, [&](const Stamp& each) { return each.second == *from; });
  look(effects);
}

/// The lock belongs to the earliest request, once all others have sent something later.
void Mutex::look(agent::Effects& effects) {
  if (!own_ || has_lock_ || *requests_.begin() != *own_ || latest_.size() < others_) return;
  const auto is_later = [this](const auto& each) { return each.second > *own_; };
  if (!std::all_of(latest_.begin(), latest_.end(), is_later)) return;
  has_lock_ = true;
  effects.note(base::Severity::Info, "lock=held");
  print(effects, "you have the lock");
}

}  // namespace ovid::agents
