#pragma once

// What a node offers, beyond the contract, to an agent that hosts other agents or serves a program:
// the time, a step at the end of each turn, and independent streams in the store that hold back no
// message.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/event.hpp"
#include "ovid/base/time.hpp"

namespace ovid::agent {

/// Fires, without being set, as the last step of every turn.
inline constexpr TimerId kTurnEnd{0xffffffff};

/// The store keeps a stream as the values of an agent with this number. No agent has such a place.
using StreamId = std::uint16_t;
inline constexpr StreamId kFirstStream = 1000;

/// Views into the store, valid until its first sync: an agent may append while it reads them.
struct Recovery {
  std::optional<std::string_view> checkpoint{};
  std::vector<std::string_view> appended{};  ///< after the checkpoint, in order
};

/// Writes become durable in order, across all streams, and those of one turn atomically.
class Platform {
 public:
  virtual ~Platform() = default;
  virtual base::Time now() const = 0;
  /// Only during Start.
  virtual Recovery recover(StreamId stream) = 0;
  virtual void write(StreamId stream, std::string_view value) = 0;
  /// Discards the contents of the stream, and makes the value its checkpoint.
  virtual void replace(StreamId stream, std::string_view value) = 0;
  /// All writes so far are durable once durable() has reached this mark.
  virtual std::uint64_t written() const = 0;
  virtual std::uint64_t durable() const = 0;
  /// Returns the values of one part of a stream, or none while the disk is still reading them. The
  /// parts have a bounded size, and are numbered from 0. This process must have replaced the
  /// stream, and all its writes to it must be durable. A platform without a disk has no parts.
  virtual std::vector<std::string> read_back(StreamId /*stream*/, std::size_t /*part*/) {
    return {};
  }
  /// Returns whether all that was discarded up to this mark has left the disk. The mark must be
  /// durable. The first call requests that, and the work begins with the next write.
  virtual bool purge(std::uint64_t /*mark*/) { return true; }
};

}  // namespace ovid::agent
