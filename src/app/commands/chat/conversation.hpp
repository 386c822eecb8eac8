#pragma once
// Follows a chatroom from within its node, and tells a person's side what happens in it: who came
// and left, who said what, and who has not got what was said here.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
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

  /// What the chatroom is not told: which records have arrived, and who is not reached.
  static constexpr observe::Kinds kinds() {
    return observe::Kinds::of<observe::RecordsAcknowledged, observe::NotReached>();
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

  void say(std::string_view text);
  void settle(const observe::RecordsAcknowledged& acknowledged);
  void lose(base::NodeId who);
  void close_one(Text& text);

  const Tell tell_;
  base::NodeId self_;
  int nodes_ = 1;
  std::map<base::NodeId, Peer> here_;  // without this node
  bool missed_ = false;                // somebody, which has been told
};

}  // namespace ovid::app
