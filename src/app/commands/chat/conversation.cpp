#include "app/commands/chat/conversation.hpp"

#include <string>
#include <utility>
#include <variant>

#include "core/base/match.hpp"
#include "labs/chatroom/chat_command.hpp"

namespace ovid::app {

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
                     say(broadcast->text);
                 },
                 [](const auto&) {},
             },
             event);
}

void Conversation::say(std::string_view text) {
  tell_(Said{self_, std::string(text)});
  const auto sent = std::make_shared<Text>(Text{{std::string(text)}, here_.size() + 1});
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
  if (const auto* acknowledged = std::get_if<observe::RecordsAcknowledged>(&event))
    settle(*acknowledged);
  if (std::holds_alternative<observe::NotReached>(event) && !std::exchange(missed_, true))
    tell_(Missed{});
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
}

void Conversation::close_one(Text& text) {
  if (--text.open == 0) tell_(std::move(text.fate));
}

}  // namespace ovid::app
