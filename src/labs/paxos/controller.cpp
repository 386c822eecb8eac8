#include "labs/paxos/controller.hpp"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/agent/terminal_text.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::paxos {

void Controller::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* line = std::get_if<agent::Line>(&event)) {
    if (line->client == agent::kTerminal && !line->text.empty()) obey(line->text, effects);
  } else if (const auto* reach = std::get_if<agent::Reach>(&event)) {
    notice(*reach, effects);
  } else if (const auto* gone = std::get_if<agent::ClientGone>(&event)) {
    if (gone->client == agent::kTerminal) effects.crash(agent::Crash::WhenSent);
  }
}

void Controller::notice(const agent::Reach& reach, agent::Effects& effects) {
  const std::uint16_t id = reach.to.value;
  if (reach.agents == 0) {
    up_.erase(id);
    return;
  }
  up_.insert(id);
  if (const auto held = waiting_.extract(id); !held.empty())
    for (const std::string& each : held.mapped()) effects.send(agent::Route{reach.to}, each);
}

void Controller::bring(std::uint16_t to, std::string text, agent::Effects& effects) {
  if (up_.contains(to))
    effects.send(agent::Route{{to}}, text);
  else
    waiting_[to].push_back(std::move(text));
}

void Controller::obey(std::string_view line, agent::Effects& effects) {
  const auto [verb, rest] = base::first_word(line);
  if (verb == "exit") return effects.crash(agent::Crash::WhenSent);
  if (verb == "dump") {
    for (const std::uint16_t each : replicas_) effects.send(agent::Route{{each}}, "dump");
    return print(effects, "every replica writes its log");
  }
  const auto [first, text] = base::first_word(rest);
  const auto id = base::numbers::whole<std::uint16_t>(first);
  if (verb == "req" && id && clients_.contains(*id) && !text.empty())
    return bring(*id, fmt::format("issue {}", text), effects);
  if (verb == "skip" && id && replicas_.contains(*id) && base::numbers::whole<std::uint64_t>(text))
    return bring(*id, fmt::format("skip {}", text), effects);
  if (verb == "kill" && id) {
    const auto replica = static_cast<std::uint16_t>(*id - kReplicaPorts);
    const auto client = static_cast<std::uint16_t>(*id - kClientPorts);
    if (replicas_.contains(replica)) return effects.send(agent::Route{{replica}}, "kill");
    if (clients_.contains(client)) return effects.send(agent::Route{{client}}, "kill");
  }
  print(effects,
        "req CLIENT TEXT    the client brings this text to the replicas\n"
        "dump               every replica writes its log to its file\n"
        "skip REPLICA SLOT  this replica leaves the slot empty if it can\n"
        "kill PORT          ends a box as a crash would\n"
        "start PORT LOSS    starts it again, with this share of lost messages (in ovid grid)\n"
        "exit");
}

}  // namespace ovid::paxos
