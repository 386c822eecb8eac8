#pragma once
// What a person in a chat reads, as text with line ends. Whatever others say arrives on one line,
// without control characters.

#include <chrono>
#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/commands/chat/chat_news.hpp"

namespace ovid::app {

class ChatView {
 public:
  /// So many messages /log remembers.
  static constexpr std::size_t kLogMax = 10'000;

  /// `addresses` has the mesh address of each node, by id.
  ChatView(base::NodeId self, std::vector<std::string> addresses);

  /// The first line for somebody who has never been here.
  std::string welcome() const;
  /// What to show; empty if there is nothing to say.
  std::string show(const TimedNews& news);
  /// The answer to a command, which begins with a slash.
  std::string answer(std::string_view command) const;
  bool everybody_is_here() const;

 private:
  using Time = std::chrono::system_clock::time_point;
  struct Presence {
    bool here = false;
    std::optional<Time> since{};  // nullopt: never seen
    base::EndCause cause{};       // why it left
    Dialed::Outcome outcome{};
    std::optional<Dialed::Outcome> explained{};  // missing() has last shown this outcome.
  };

  std::string name_of(base::NodeId who) const;
  std::string line_of(Time at, const Said& said) const;
  std::string who() const;
  std::string missing(Time at);

  const base::NodeId self_;
  const std::vector<std::string> addresses_;
  std::vector<Presence> nodes_;
  std::deque<std::string> log_;
};

}  // namespace ovid::app
