#pragma once
// Follows a chatroom from within its node, and tells a person's side what happens in it: who came
// and left, who said what, and who has not got what was said here.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "app/commands/chat/chat_news.hpp"
#include "core/observe/stream.hpp"
#include "ovid/agent/event.hpp"

namespace ovid::app {

/// Used on the node's thread.
class Conversation final : public observe::Reader {
 public:
  using Tell = std::function<void(News)>;
  explicit Conversation(Tell tell) : tell_(std::move(tell)) {}

  /// Each event of the chatroom, before the chatroom gets it.
  void hear(const agent::Event& event);

  /// What the chatroom is not told: which records have arrived, and why peers are missing.
  static constexpr observe::Kinds kinds() {
    return observe::Kinds::of<observe::RecordsAcknowledged, observe::NotReached,
                              observe::ConnectionRefused, observe::ConnectionTimedOut,
                              observe::ConnectionLost, observe::ConnectionMade, observe::Dropped,
                              observe::SecondProcess, observe::OptionRemark>();
  }
  void read(const observe::Event& event) override;

 private:
  struct Text {
    Settled fate;
    std::size_t open = 0;  // so many peers may still acknowledge it
  };
  struct Peer {
    std::uint64_t sent = 0;                     // messages of the session
    std::deque<std::shared_ptr<Text>> waiting;  // the last ones, not acknowledged yet
  };

  void say(std::string_view text, bool typed);
  void dialed(base::NodeId who, Dialed::Outcome outcome);
  void explain(const observe::Dropped& dropped);
  void warn(const std::string& text);
  void settle(const observe::RecordsAcknowledged& acknowledged);
  void lose(base::NodeId who);
  void close_one(Text& text);

  const Tell tell_;
  base::NodeId self_;
  int nodes_ = 1;
  std::map<base::NodeId, Peer> here_;  // without this node
  std::map<base::NodeId, Dialed::Outcome> outcomes_;
  std::set<std::string> warnings_;  // These warnings have been shown since a peer last left.
};

}  // namespace ovid::app
