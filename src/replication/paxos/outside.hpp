#pragma once
// What a member of a group can do. The agent that hosts it knows who the others are, and how long
// they take.

#include <cstdint>
#include <string_view>
#include <vector>

#include "ovid/base/time.hpp"
#include "replication/paxos/message.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// The timers of a member; also the numbers of the agent's timers.
enum class Alarm : std::uint32_t {
  Retry = 1,  ///< ask again, or lead again
  Gap,        ///< decisions are missing
  Lead,       ///< heartbeats, or none has come
  Rest,       ///< the others have not heard the last decisions, or more of them are needed
};

/// Owned by the agent, valid during one step.
class Outside {
 public:
  virtual ~Outside() = default;

  /// Leaves when everything is durable that was kept before. A member also sends to itself; it gets
  /// that later, as others do.
  virtual void send(const std::vector<MemberId>& to, const Message& message) = 0;
  /// Comes back after a crash, in order.
  virtual void keep(std::string_view record) = 0;
  /// Replaces everything that was kept.
  virtual void keep_only(std::string_view records) = 0;
  /// Once, after a random time from [min, max]; replaces an earlier time of the same alarm.
  virtual void set(Alarm alarm, base::Duration min, base::Duration max) = 0;
  /// The command of the next slot is decided. Called once for each slot, in order, after every
  /// start again from the first one. kNoOp changes nothing.
  virtual void apply(Slot slot, const Command& command) = 0;
  /// See agent::Effects::count_state.
  virtual void count_state(std::string_view /*name*/) {}
};

}  // namespace ovid::paxos
