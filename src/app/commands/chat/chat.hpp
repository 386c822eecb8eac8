#pragma once
// `ovid chat`: puts a person at the terminal of a node whose agent is the chatroom.

#include <memory>
#include <optional>

#include "app/commands/chat/chat_news.hpp"
#include "app/commands/chat/conversation.hpp"
#include "core/observe/stream.hpp"
#include "ovid/agent/agent.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/terminal.hpp"
#include "runtime/server/options/node_options.hpp"
#include "runtime/server/terminal/person_thread.hpp"

namespace ovid::app {

/// Outlives the node, which does not wait for it. Except for the person's thread, everything
/// happens on the node's.
class Chat {
 public:
  /// Follows the room and the stream from now on.
  Chat(std::unique_ptr<agent::Agent>& room, observe::Stream& stream);
  /// Gives the terminal back. If it takes nothing (Ctrl-S), the process ends here.
  ~Chat();
  Chat(const Chat&) = delete;
  Chat& operator=(const Chat&) = delete;

  /// Once the node's ports are open. When the person leaves, the node stops.
  void begin(const NodeOptions& options);
  /// The node's loop reads the typed lines from this terminal.
  net::Terminal& node_end() { return *node_end_; }

 private:
  NewsQueue news_;
  Conversation conversation_;
  std::optional<net::Terminal> node_end_;
  disk::Descriptor person_end_;
  PersonThread person_;
};

}  // namespace ovid::app
