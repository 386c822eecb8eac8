#include "agents/legacy_json/box/disturbed.hpp"

#include <cmath>
#include <variant>

#include "agents/legacy_json/box/own_sending.hpp"

namespace ovid::box {
namespace {

/// From 0 to 1, without 1.
double fraction(std::uint64_t bits) {
  constexpr int kSignificant = 53;  // of a double
  return std::ldexp(static_cast<double>(bits >> (64 - kSignificant)), -kSignificant);
}

}  // namespace

void Disturbed::step(const agent::Event& event, agent::Effects& effects) {
  const auto* timer = std::get_if<agent::Timer>(&event);
  if (timer && timer->id.value >= kTimersMin) {
    if (const auto due = delayed_.extract(timer->id.value); !due.empty())
      effects.send(due.mapped().to, due.mapped().contents);
    return;
  }
  if (const auto* start = std::get_if<agent::Start>(&event)) up_.insert(start->self.node);
  if (const auto* up = std::get_if<agent::PeerUp>(&event)) up_.insert(up->peer);
  if (const auto* down = std::get_if<agent::PeerDown>(&event)) {
    up_.erase(down->peer);
    std::erase_if(delayed_, [this](const auto& each) { return is_unreachable(each.second.to); });
  }
  OwnSending sending(effects, [&](const agent::Destination& to, std::string_view contents) {
    send(to, contents, effects);
  });
  agent_->step(event, sending);
}

bool Disturbed::is_unreachable(const agent::Destination& to) const {
  const auto* address = std::get_if<agent::Address>(&to);
  return address && !up_.contains(address->node);
}

void Disturbed::send(const agent::Destination& to, std::string_view contents,
                     agent::Effects& effects) {
  if (disturbance_.loss > 0 && fraction(random_.next()) < disturbance_.loss) return;
  if (disturbance_.delay_max == base::Duration{} || is_unreachable(to))
    return effects.send(to, contents);
  const std::uint32_t timer = kTimersMin + next_++ % kTimersMin;
  delayed_.insert_or_assign(timer, Delayed{to, std::string(contents)});
  effects.timer({timer}, disturbance_.delay_min, disturbance_.delay_max);
}

}  // namespace ovid::box
