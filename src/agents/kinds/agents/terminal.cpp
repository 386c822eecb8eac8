#include "agents/kinds/agents/terminal.hpp"

#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/agent/terminal_text.hpp"
#include "core/base/match.hpp"

namespace ovid::agents {
namespace {

constexpr agent::VirtualId kClient{1};

}  // namespace

void Terminal::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(base::Match{
                 [&](const agent::Reach& e) { reach(e, effects); },
                 [&](const agent::Line& e) {
                   if (e.client != agent::kTerminal || e.text.empty()) return;
                   requests_.emplace_back(e.text);
                   ask_next(effects);
                 },
                 [&](const agent::Delivery& e) {
                   if (!std::exchange(asked_, false)) return;
                   print(effects, std::string(e.contents));
                   requests_.pop_front();
                   ask_next(effects);
                 },
                 [&](const agent::ClientGone& e) {
                   leaves_ = leaves_ || e.client == agent::kTerminal;
                   ask_next(effects);
                 },
                 [](const auto&) {},
             },
             event);
}

/// A request whose client was lost is not repeated: it may have been carried out.
void Terminal::reach(const agent::Reach& reach, agent::Effects& effects) {
  if (reach.to != kClient) return;
  client_is_here_ = reach.agents > 0;
  if (!client_is_here_ && std::exchange(asked_, false)) {
    print(effects, fmt::format("the client was lost: nobody knows what became of \"{}\"",
                               requests_.front()));
    requests_.pop_front();
  }
  ask_next(effects);
}

void Terminal::ask_next(agent::Effects& effects) {
  if (asked_) return;
  if (requests_.empty()) {
    if (leaves_) effects.crash(agent::Crash::WhenSent);
  } else if (client_is_here_) {
    effects.send(agent::Route{kClient}, requests_.front());
    asked_ = true;
  }
}

}  // namespace ovid::agents
