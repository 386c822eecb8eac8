#pragma once

// How gateways and other callers outside the grid reach an agent.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/agent/level.hpp"
#include "ovid/agent/state.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::cluster {

enum class Outcome : std::uint8_t {
  Replied,
  NotExecuted,  ///< the request has had no effect and never will
  Unknown,      ///< the request may have taken effect, or may still do so
  CrossShard,   ///< not executed: it spans several shards
  Redirected,   ///< between boxes only: not executed, because the slots have moved
  Parked,       ///< between boxes only: the reply is large, and has to be pulled
  NeedsLog,     ///< between boxes only: a read has asked for the time, or was postponed
};

struct Result {
  Outcome outcome = Outcome::Replied;
  std::string text{};  ///< the reply, or the cause of the failure

  static auto fields(auto& self) { return std::tie(self.outcome, self.text); }
  bool operator==(const Result&) const = default;
};

/// What a listener learns from an agent (agent::kListeners).
struct Notice {
  enum class Kind : std::uint8_t {
    Text,
    Start,      ///< The notices of some slots arrive from now on. Earlier ones may be missing.
    Gap,        ///< some may have been lost, or later ones may overtake earlier ones
    NewLeader,  ///< A shard needs or has a new leader, which may run other code.
  };
  Kind kind = Kind::Text;
  std::string_view text{};
  std::span<const agent::SlotRange> slots{};  ///< If it is empty, the notice may concern any slot.

  bool concerns(std::uint16_t slot) const {
    return slots.empty() || std::ranges::any_of(slots, [slot](agent::SlotRange each) {
             return each.contains(slot);
           });
  }
};

/// A caller that may not read its results should have no more calls open than this. Further ones
/// wait in the box.
inline constexpr std::size_t kClientWindow = 64;

/// Tells apart the kinds of background calls, none of which may starve another.
enum class BackgroundQueue : std::uint8_t {};

/// Used on the loop's thread, inside a turn; the work happens at the end of that turn.
class Calls {
 public:
  /// Gets one result for each call, in the order of the calls, and never from within call(). It may
  /// use this interface.
  using OnResult = std::function<void(Result)>;
  /// Never called from within listen().
  using OnNotice = std::function<void(const Notice&)>;
  static constexpr base::Duration kReplyTimeout = std::chrono::seconds(10);

  virtual ~Calls() = default;
  /// A call fails if the agent does not reply within `timeout`, or after 2.5 s without progress if
  /// the box does not reach the leader and a majority.
  virtual base::ClientId connect(std::string agent, OnResult on_result, base::Duration timeout) = 0;
  /// Like connect(), for a relay. The calls wait in the box, without a timeout, while their shard
  /// has enough such work. The clients of one queue take turns.
  virtual base::ClientId connect_background(std::string agent, OnResult on_result,
                                            BackgroundQueue /*queue*/) {
    return connect(std::move(agent), std::move(on_result), kReplyTimeout);
  }
  /// Returns whether the client's latest call is known to have left the box, and is still open.
  virtual bool has_forwarded(base::ClientId /*client*/) const { return false; }
  /// Executes at most once, and after the client's earlier calls on the same slots. Requests and
  /// replies have at most agent::kContentsBytesMax bytes, but see agent::kLargeReplyBytesMax.
  virtual void call(base::ClientId client, std::string_view request) = 0;
  /// Returns whether call_joined() is worth trying. That needs a store with one shard.
  virtual bool can_join_reads(const std::string& /*agent*/) const { return false; }
  /// Like call(), for a read-only request that stands for so many pipelined ones. If the outcome is
  /// NotExecuted, each of them would have had it. After any other failure, they may succeed alone.
  virtual void call_joined(base::ClientId client, std::string_view request, std::size_t /*reads*/) {
    call(client, request);
  }
  /// Until disconnect(), delivers each notice at most once, and those of a shard in order.
  virtual base::ClientId listen(std::string agent, OnNotice on_notice) = 0;
  /// A listener can rely only on the notices of the slots that it watches. For each step after this
  /// call, it gets the notices, or else a later Start or Gap. Watches of one slot add up.
  virtual void watch(base::ClientId /*listener*/, std::uint16_t /*slot*/) {}
  virtual void unwatch(base::ClientId /*listener*/, std::uint16_t /*slot*/) {}
  /// No further results are delivered. Open calls may or may not take effect.
  virtual void disconnect(base::ClientId client) = 0;
  /// Whether the agent is known to be a store that refuses scripts.
  virtual bool refuses_scripts(const std::string& /*agent*/) const { return false; }
  /// One that all groups have reached.
  virtual agent::Level level() const { return agent::kFirstLevel; }
};

}  // namespace ovid::cluster
