#include "agents/kinds/agents/dummy.hpp"

#include <variant>

#include <fmt/format.h>

#include "core/agent/terminal_text.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {

void Dummy::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* delivery = std::get_if<agent::Delivery>(&event)) {
    const auto [word, rest] = base::first_word(delivery->contents);
    print(effects, fmt::format("{} > {}", word, rest));
  }
}

}  // namespace ovid::agents
