#pragma once
// A person at a node of a chat: what is typed goes to the node's master port, as from any client,
// and news of the chat go to the console.

#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "app/commands/chat/chat_news.hpp"
#include "app/commands/chat/chat_view.hpp"
#include "platform/cli/console.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::app {

/// Used on a thread of its own, because a terminal may make it wait.
class Person {
 public:
  /// `door` is the node's master port, which is open. The queue is borrowed.
  Person(base::NodeId self, int nodes, const net::Address& door, NewsQueue& news);
  Person(const Person&) = delete;
  Person& operator=(const Person&) = delete;

  /// Returns when the person has left and everything said has been settled, or the node ends.
  void talk();

 private:
  bool show_news();
  bool obey(const std::string& line);
  bool say(std::string_view text);

  const base::NodeId self_;
  NewsQueue& news_;
  ChatView view_;
  const disk::Descriptor door_;        // a connection
  std::deque<std::string> unsettled_;  // what was said here and not settled yet
  int unheard_ = 0;                    // of that, what the chatroom has not got yet
  bool is_terminal_;
  std::unique_ptr<Console> console_;
};

}  // namespace ovid::app
