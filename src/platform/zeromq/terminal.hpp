#pragma once
// The person at the node's terminal, as the loop sees them: lines that arrive at a descriptor, and
// somebody who prints.

#include <functional>
#include <string>

#include "core/node/node.hpp"
#include "core/wire/line_splitter.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::net {

/// Used on the loop's thread.
class Terminal {
 public:
  /// Called on the loop's thread, which it must not keep waiting.
  using Print = std::function<void(std::string)>;

  /// `input` delivers lines and does not block; it is owned from now on, and -1 if nobody types.
  /// The lines are for this agent, which learns by ClientGone when there are no more.
  Terminal(int input, agent::AgentId reader, Print print);
  ~Terminal();
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  /// Readable (POLLIN) when there is input; -1 after the last.
  int descriptor() const { return input_; }
  /// Whether input has ended, and its reader knows.
  bool has_ended() const { return ended_; }

  /// Hands over what is there, until the node wants no more lines. Call it if the descriptor is
  /// readable, or lines are held.
  void give_lines(node::Node& to);
  /// Whether lines have arrived that the node did not want yet.
  bool holds_lines() const { return !held_.empty(); }
  void print(const base::Rope& text) const { print_(base::flatten(text)); }

 private:
  bool read();
  void end();

  int input_;
  const agent::AgentId reader_;
  const Print print_;
  wire::LineSplitter lines_;
  std::string held_;  // received and not handed over
  bool ended_ = false;
};

}  // namespace ovid::net
