#pragma once

// A level numbers the formats of a service's records and the meaning of its logged inputs. Each
// group's log says at which level its inputs were first executed, and they are replayed at that
// one.

#include <cstdint>

namespace ovid::agent {

using Level = std::uint16_t;
/// Of version 0.2.0. Every log begins at this level.
inline constexpr Level kFirstLevel = 1;
/// From this level on, stored records carry what a salvage needs to read them without the others.
inline constexpr Level kLabeledLevel = 3;
/// From here on the store has streams, more Lua libraries, and corrected results of scripts.
inline constexpr Level kStreamsLevel = 3;

/// A second base class for a built-in agent whose treatment of an input depends on the level. An
/// agent that is never given one, as under a JSON configuration, stays at kFirstLevel.
class Leveled {
 public:
  virtual ~Leveled() = default;
  /// Called before Start, and between steps when the log reaches a higher level. The agent must
  /// accept snapshots and exported slots of any level, whichever it is at.
  virtual void set_level(Level level) = 0;
};

}  // namespace ovid::agent
