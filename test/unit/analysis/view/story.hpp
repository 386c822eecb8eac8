#pragma once
// Made-up runs of a grid, told event by event, for tests of what is drawn of them.

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "analysis/view/run.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::test {

/// Times are since the story has begun. Events may be told in any order; but starts, meetings and
/// ends of a node in theirs.
class Story {
 public:
  explicit Story(int nodes) : nodes_(nodes) {}

  /// This node's wall clock is fast by so much.
  void skew(int node, base::Duration by) { skews_[node] = by; }

  /// From now on, messages take up to so much longer, each another time.
  void jitter(base::Duration most) { jitter_ = most; }

  /// A new process of the node.
  void start(int node, base::Duration at);
  /// Both begin a session.
  void meet(int a, int b, base::Duration at);
  /// Any event.
  void tell(int node, base::Duration at, observe::Event event);
  /// A client's line, and a message to each peer in a session. The first takes `time` to get there,
  /// the second twice as long, and so on; so do the acknowledgements.
  void broadcast(int node, base::Duration at, const std::string& text, base::Duration time);
  /// The process is gone, and with it its recording. Each peer notices it 1 ms after the one
  /// before.
  void crash(int node, base::Duration at);
  /// The process ends by a signal, as it should.
  void stop(int node, base::Duration at);

  int nodes() const { return nodes_; }
  /// Processes in order of their nodes.
  view::Run run() const;

 private:
  struct Process {
    std::vector<std::pair<base::Duration, observe::Event>> events;
    bool crashed = false;
  };
  struct Session {
    base::Epoch mine;
    base::Epoch theirs;
    std::uint64_t offered = 0;
  };

  /// How long a message takes that should take `time`.
  base::Duration trip(base::Duration time) {
    const auto range = static_cast<std::uint64_t>(jitter_.count()) + 1;
    return time + base::Duration((random() >> 16) % range);
  }
  std::uint64_t random() { return random_ = random_ * 6364136223846793005U + 1442695040888963407U; }

  int nodes_;
  std::map<int, base::Duration> skews_;
  base::Duration jitter_{};
  std::map<int, std::vector<Process>> processes_;    // by node
  std::map<std::pair<int, int>, Session> sessions_;  // by node and peer
  std::uint64_t random_ = 1;
};

}  // namespace ovid::test
