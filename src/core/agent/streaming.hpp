#pragma once

// A replica saves, loads and frees the state of a built-in store over many turns of the loop.

#include <string_view>

#include "core/base/piece_stream.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agent {

/// A further base class for an agent that is Snapshotting and Shardable. None of its functions
/// takes a time that grows with the state. While a stream shares the data, neither does dropping
/// its slots or destroying the agent.
class Streaming {
 public:
  virtual ~Streaming() = default;
  /// Yields the pieces of Snapshotting::snapshot().
  virtual base::PieceStream stream_snapshot() const = 0;
  /// Yields the pieces of Shardable::export_slots().
  virtual base::PieceStream stream_slots(SlotRange slots) const = 0;
  /// Copies the next piece of a snapshot into an agent that has not started. Its Start then has an
  /// empty Recovered. Throws std::runtime_error if the piece is malformed.
  virtual void load_piece(std::string_view piece) = 0;
  /// Exchanges all that a snapshot holds with another agent of the same class. A restart thus keeps
  /// the state without copying it.
  virtual void swap_state(Streaming& other) = 0;
};

}  // namespace ovid::agent
