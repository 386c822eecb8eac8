#pragma once
// A person at a node of a chat: what is typed goes to the node's terminal socket as `broadcast`
// commands, and news of the chat go to the console.

#include <cstddef>
#include <memory>
#include <string>

#include "app/commands/chat/chat_news.hpp"
#include "app/commands/chat/chat_view.hpp"
#include "platform/cli/console.hpp"

namespace ovid::app {

/// Used on a thread of its own, because a terminal may make it wait.
class Person {
 public:
  /// `node` is the socket from which the node reads typed lines. It and the queue are borrowed.
  Person(ChatView view, int node, NewsQueue& news);
  Person(const Person&) = delete;
  Person& operator=(const Person&) = delete;

  /// Returns when the person has left and everything said has been settled, or the node ends.
  void talk();

 private:
  bool show_news();
  bool obey(const std::string& line);
  bool say(std::string text);
  bool wait_until_unsettled(std::size_t bytes_max);

  NewsQueue& news_;
  ChatView view_;
  const int node_;
  std::size_t unsettled_bytes_ = 0;  // This sum includes an overhead for each typed text.
  int unheard_ = 0;                  // The chatroom has yet to get this many typed texts.
  bool is_terminal_;
  std::unique_ptr<Console> console_;
};

}  // namespace ovid::app
