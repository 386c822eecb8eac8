#include "app/commands/chat/conversation.hpp"

#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "labs/chatroom/chat_command.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kRememberedWarningsMax = 1000;

}  // namespace

void Conversation::hear(const agent::Event& event) {
  std::visit(base::Match{
                 [this](const agent::Start& start) {
                   self_ = start.self.node;
                   nodes_ = start.nodes;
                 },
                 [this](const agent::Message& message) {
                   tell_(Said{message.from.node, std::string(message.contents)});
                 },
                 [this](const agent::PeerUp& up) {
                   here_[up.peer] = {};
                   tell_(Came{up.peer});
                 },
                 [this](const agent::PeerDown& down) {
                   tell_(Left{down.peer, down.cause});
                   lose(down.peer);
                 },
                 [this](const agent::Line& line) {
                   const agents::ChatCommand command = agents::parse_chat_command(line.text);
                   if (const auto* broadcast = std::get_if<agents::Broadcast>(&command))
                     say(broadcast->text, line.client == agent::kTerminal);
                 },
                 [](const auto&) {},
             },
             event);
}

void Conversation::say(std::string_view text, bool typed) {
  tell_(Said{self_, std::string(text), typed});
  const auto sent =
      std::make_shared<Text>(Text{{.text = std::string(text), .typed = typed}, here_.size() + 1});
  for (int id = 0; id < nodes_; ++id) {
    const base::NodeId who{static_cast<std::uint16_t>(id)};
    if (who == self_) continue;
    const auto peer = here_.find(who);
    if (peer == here_.end()) {
      sent->fate.absent.push_back(who);
    } else {
      ++peer->second.sent;
      peer->second.waiting.push_back(sent);
    }
  }
  close_one(*sent);
}

void Conversation::read(const observe::Event& event) {
  using enum Dialed::Outcome;
  std::visit(base::Match{
                 [this](const observe::RecordsAcknowledged& e) { settle(e); },
                 [this](const observe::NotReached&) { tell_(Missed{}); },
                 [this](const observe::ConnectionRefused& e) { dialed(e.peer, Refused); },
                 [this](const observe::ConnectionTimedOut& e) { dialed(e.peer, Unreachable); },
                 [this](const observe::ConnectionLost& e) { dialed(e.peer, Lost); },
                 [this](const observe::ConnectionMade& e) { dialed(e.peer, Connected); },
                 [this](const observe::Dropped& e) { explain(e); },
                 [this](const observe::SecondProcess& e) {
                   warn(fmt::format("a second process uses the id {}", e.peer.value));
                 },
                 [this](const observe::OptionRemark& e) { warn(e.text); },
                 [](const auto&) {},
             },
             event);
}

void Conversation::dialed(base::NodeId who, Dialed::Outcome outcome) {
  if (std::exchange(outcomes_[who], outcome) != outcome) tell_(Dialed{who, outcome});
}

/// A drop that names a peer is left out, because late messages are normal after a restart.
void Conversation::explain(const observe::Dropped& dropped) {
  if (dropped.peer || dropped.what.empty()) return;
  const bool misdirected = dropped.reason == observe::DropReason::Stranger;
  warn("dropped " + dropped.what +
       (misdirected ? "; two nodes have the same id, or one has a wrong --peer or --base-port"
                    : ""));
}

void Conversation::warn(const std::string& text) {
  if (warnings_.size() >= kRememberedWarningsMax) warnings_.clear();
  if (warnings_.insert(text).second) tell_(Warned{text});
}

void Conversation::settle(const observe::RecordsAcknowledged& acknowledged) {
  const auto peer = here_.find(acknowledged.peer);
  if (peer == here_.end()) return;
  auto& [sent, waiting] = peer->second;
  while (!waiting.empty() && sent - waiting.size() < acknowledged.messages) {
    close_one(*waiting.front());
    waiting.pop_front();
  }
}

void Conversation::lose(base::NodeId who) {
  for (const std::shared_ptr<Text>& text : std::exchange(here_[who].waiting, {})) {
    text->fate.unsure.push_back(who);
    close_one(*text);
  }
  here_.erase(who);
  warnings_.clear();
}

void Conversation::close_one(Text& text) {
  if (--text.open == 0) tell_(std::move(text.fate));
}

}  // namespace ovid::app
