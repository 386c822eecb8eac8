#pragma once

// One call of a client, from Router::call() until its result is delivered. Only the router changes
// its state, through the function that is named here:
//
//   state        next state    function    when
//   Waiting      Held          hold()      it is a background call, and its shard is known
//   Held         Waiting       wait()      its turn has come, or that shard no longer exists
//   Waiting      Forwarded     forward()   its shard is known, and CallOrder lets it go
//   Forwarded    Downloading   download()  the reply is too large for one message
//   Forwarded,   Waiting       wait()      it was redirected, it is a read that needs the log,
//   Downloading                            or further parts remain
//   any other    Finished      finish()    it has a reply, is refused, or has timed out

#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "core/base/check.hpp"
#include "replication/cluster/box/call_parts.hpp"
#include "replication/cluster/box/call_timeouts.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::cluster {

class RoutedCall {
 public:
  struct Waiting {};
  /// The pacer of this group has its ticket.
  struct Held {
    GroupId group = 0;
  };
  /// The forwarder of this group has it, under this number.
  struct Forwarded {
    GroupId group = 0;
    std::uint64_t number = 0;
    bool as_read = false;
  };
  struct Downloading {};
  struct Finished {
    Result result;
  };

  RoutedCall(std::pmr::string text, std::size_t count, base::Time now)
      : request(std::move(text)), members(count), timer(now) {}

  /// See Calls::call_joined.
  bool is_joined() const { return members > 1; }
  bool is_waiting() const { return std::holds_alternative<Waiting>(state_); }
  /// Returns 0 in the other states.
  GroupId held_for() const {
    const Held* const held = std::get_if<Held>(&state_);
    return held ? held->group : 0;
  }
  /// Null in the other states.
  const Forwarded* forwarded() const { return std::get_if<Forwarded>(&state_); }
  bool is_downloading() const { return std::holds_alternative<Downloading>(state_); }
  bool is_finished() const { return std::holds_alternative<Finished>(state_); }

  void hold(GroupId group) {
    base::check(is_waiting(), "a call waits for one turn at a time");
    state_ = Held{group};
  }
  void forward(Forwarded to) {
    base::check(is_waiting(), "a call is with one group at a time");
    state_ = to;
  }
  void download() {
    base::check(forwarded() != nullptr, "only a group parks a reply");
    state_ = Downloading{};
  }
  void wait() {
    base::check(!is_finished(), "a result is final");
    state_ = Waiting{};
  }
  /// `result` may be that of one part; the outcome is corrected to hold for the whole call.
  void finish(Result&& result) {
    base::check(!is_finished(), "a call ends once");
    if (result.outcome == Outcome::NotExecuted && parts && parts->has_replies())
      result.outcome = Outcome::Unknown;
    if (result.outcome == Outcome::Unknown && scope && scope->read_only && !is_joined())
      result.outcome = Outcome::NotExecuted;
    state_ = Finished{std::move(result)};
  }
  Result take_result() { return std::move(std::get<Finished>(state_).result); }

  std::pmr::string request;
  std::size_t members;  ///< the client's requests that it stands for
  CallTimer timer;
  // From the first attempt to send it:
  std::optional<agent::Scope> scope{};
  std::unique_ptr<CallParts> parts{};  ///< unless its scope has Split::Never
  // Of the latest time that it was forwarded:
  agent::SlotRange slots{};
  bool exclusive = false;  ///< later calls wait until it is back
  // What groups have answered:
  Version redirected = 0;  ///< it needs a later layout than this one
  bool needs_log = false;  ///< although it is read-only

 private:
  std::variant<Waiting, Held, Forwarded, Downloading, Finished> state_;
};

}  // namespace ovid::cluster
