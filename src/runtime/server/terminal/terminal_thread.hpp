#pragma once
// The terminal of a node, on a thread of its own, because it may make a reader or a writer wait.

#include <array>
#include <atomic>
#include <optional>
#include <string>

#include "ovid/agent/address.hpp"
#include "platform/cli/console.hpp"
#include "platform/zeromq/terminal.hpp"
#include "runtime/server/terminal/mailbox.hpp"
#include "runtime/server/terminal/person_thread.hpp"

namespace ovid::app {

/// Returns two connected sockets that do not block, for typed lines. The caller owns both. Throws
/// CannotStart if there is no descriptor left.
std::array<int, 2> terminal_socket_pair();

/// Used on the node's thread. It outlives the node.
class TerminalThread {
 public:
  /// Lines that are typed are for `reader`; nullopt leaves standard input alone. Throws CannotStart
  /// if there is no descriptor left.
  explicit TerminalThread(std::optional<agent::AgentId> reader);
  /// Prints what is left. If nothing is taken for a while (Ctrl-S), the process ends here.
  ~TerminalThread();
  TerminalThread(const TerminalThread&) = delete;
  TerminalThread& operator=(const TerminalThread&) = delete;

  /// For the node's loop.
  net::Terminal& node_end() { return *node_end_; }
  /// 1 if a line of piped input was discarded, else 0.
  int exit_status() const { return discarded_ ? 1 : 0; }

 private:
  void talk(int typed);
  bool show(Console& console);

  std::atomic<bool> discarded_ = false;
  Mailbox<std::string> printed_;
  std::optional<net::Terminal> node_end_;
  PersonThread person_;
};

}  // namespace ovid::app
