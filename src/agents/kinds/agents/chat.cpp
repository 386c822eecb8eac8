#include "agents/kinds/agents/chat.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/agent/terminal_text.hpp"
#include "core/base/match.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr agent::TimerId kGathered{1};
constexpr base::Duration kGatheringMax = std::chrono::seconds(3);

std::string without_blanks(std::string name) {
  std::replace(name.begin(), name.end(), ' ', '_');
  return name;
}

}  // namespace

Chat::Chat(std::string name, std::vector<agent::VirtualId> contacts)
    : name_(without_blanks(std::move(name))) {
  for (const agent::VirtualId each : contacts) contacts_[each] = {};
}

void Chat::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(
      base::Match{
          [&](const agent::Start&) { effects.timer(kGathered, kGatheringMax, kGatheringMax); },
          [&](const agent::Timer&) {
            gathered_ = true;
            gather(effects);
          },
          [&](const agent::Reach& e) { reach(e, effects); },
          [&](const agent::Delivery& e) { hear(e.contents, effects); },
          [&](const agent::Line& e) {
            if (e.client == agent::kTerminal && !e.text.empty()) typed_.emplace_back(e.text);
            gather(effects);
          },
          [&](const agent::ClientGone& e) {
            leaves_ = leaves_ || e.client == agent::kTerminal;
            gather(effects);
          },
          [](const auto&) {},
      },
      event);
}

void Chat::reach(const agent::Reach& reach, agent::Effects& effects) {
  const auto found = contacts_.find(reach.to);
  if (found == contacts_.end()) return;
  Contact& contact = found->second;
  const bool was_here = std::exchange(contact.here, reach.agents > 0);
  if (contact.here && !was_here)
    effects.send(agent::Route{reach.to}, fmt::format(" {} {}", reach.to.value, name_));
  if (!contact.here && was_here && !contact.name.empty())
    print(effects, contact.name + " has left");
}

void Chat::hear(std::string_view message, agent::Effects& effects) {
  const auto [name, text] = base::first_word(message);
  if (name.empty()) return introduce(text, effects);
  print(effects, fmt::format("{} > {}", name, text));
}

void Chat::introduce(std::string_view question, agent::Effects& effects) {
  const auto [id, names] = base::first_word(question);
  const auto [who, answer] = base::first_word(names);
  if (answer.empty()) {
    for (const auto& [contact, state] : contacts_)
      effects.send(agent::Route{contact}, fmt::format(" {} {} {}", id, who, name_));
    return;
  }
  const auto number = base::numbers::whole<std::uint16_t>(id);
  if (who != name_ || !number) return;
  const auto found = contacts_.find({*number});
  if (found == contacts_.end()) return;
  found->second.name = answer;
  print(effects, fmt::format("{} is here", answer));
  gather(effects);
}

/// Whoever has said its name has asked for this one's before.
bool Chat::all_are_here() const {
  return std::all_of(contacts_.begin(), contacts_.end(), [](const auto& each) {
    return each.second.here && !each.second.name.empty();
  });
}

/// Says what was typed, unless somebody is waited for.
void Chat::gather(agent::Effects& effects) {
  if (!gathered_ && !all_are_here()) return;
  for (const std::string& text : std::exchange(typed_, {})) say(text, effects);
  if (leaves_) effects.crash(agent::Crash::WhenSent);
}

void Chat::say(std::string_view text, agent::Effects& effects) {
  for (const auto& [id, contact] : contacts_) {
    if (contact.here) {
      effects.send(agent::Route{id}, fmt::format("{} {}", name_, text));
    } else {
      print(effects, fmt::format("{} is not here and does not get that",
                                 contact.name.empty() ? std::to_string(id.value) : contact.name));
    }
  }
}

}  // namespace ovid::agents
