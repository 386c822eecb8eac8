#pragma once

// The calls of one Redis connection. Consecutive lookups (redis::kLookup) go to the store as one
// read-only transaction, because routing a call costs more than a lookup. The owner still makes one
// call for each command, and gets the result that the command would have got alone.
//
// A joined call can fail where its members would succeed, as after a resharding. They are then sent
// again one by one. So that they keep their place in the connection's order, no call is sent while
// a joined one is open.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fifo.hpp"
#include "runtime/gateways/protocol/caller.hpp"

namespace ovid::gateways {

class JoiningCaller {
 public:
  /// Borrows `calls`. `on_result` may make calls, but must not abandon or destroy this object.
  JoiningCaller(cluster::Calls& calls, std::string agent, cluster::Calls::OnResult on_result);

  /// The open calls get no results, and may or may not take effect.
  void abandon();
  bool has_room() const { return window_.has_room(); }
  std::size_t open_bytes() const {
    return window_.bytes() + (joined_ ? joined_->commands.size() : 0);
  }

  /// A lookup may wait for flush().
  void call(std::string_view envelope, std::string_view commands, bool is_lookup);
  /// No further call is at hand.
  void flush();

 private:
  /// A full window of such replies fits in one message. For larger ones, the cost of a call hardly
  /// matters.
  static constexpr std::size_t kJoinedReplyBytesMax = std::size_t{4} << 10;
  static constexpr std::size_t kJoinedRequestsBytesMax = std::size_t{64} << 10;

  /// Consecutive lookups with the same envelope, or else one call of another kind.
  struct Run {
    std::string envelope{};
    bool has_lookups = false;
    std::string commands{};
    std::size_t count = 0;
  };

  bool can_join() const;
  void send(std::string_view envelope, std::string_view commands);
  void send_singly(const Run& run);
  void complete(cluster::Result result);
  void complete_joined(const cluster::Result& result);
  void deliver(cluster::Result result);

  const cluster::Calls& calls_;
  const std::string agent_;
  const cluster::Calls::OnResult on_result_;
  CallWindow window_;  // of the owner's calls
  base::Fifo<Run> unsent_;
  std::size_t sent_ = 0;       // the open calls of caller_
  std::optional<Run> joined_;  // the last open call, until all its members have their results
  // Whether a call other than a lookup may be open. The reads behind a write go through the log.
  bool sends_singly_ = false;
  // The size of the largest reply, which decays with later ones. It starts too large for joining.
  std::size_t recent_reply_bytes_ = kJoinedReplyBytesMax + 1;
  Caller caller_;
};

}  // namespace ovid::gateways
