#include "core/node/held_effects.hpp"

namespace ovid::node {

void HeldEffects::hold(agent::AgentId agent, HeldEffect effect) {
  bytes_ += cost_of(effect);
  Waiting& waiting = agents_.at(agent);
  waiting.effects.push_back({waiting.sync, std::move(effect)});
}

std::size_t HeldEffects::cost_of(const HeldEffect& effect) {
  const auto* message = std::get_if<HeldMessage>(&effect);
  return sizeof(Held) +
         (message ? message->contents.size() : base::size_of(std::get<HeldReply>(effect).text));
}

}  // namespace ovid::node
