#pragma once

// Optional capabilities of an agent in a service file: read-only requests, sharding and large
// state. Replication needs none of them.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/effects.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::agent {

/// A call from outside arrives on an unused port p from here on, and Route{p} answers it, once.
inline constexpr std::uint16_t kFirstCallPort = 32768;

inline constexpr std::uint16_t kHashSlots = 16384;

/// As in Redis Cluster: the CRC16 of the key, or of its first non-empty {tag}.
std::uint16_t hash_slot(std::string_view key);

/// The hash slots [first, end).
struct SlotRange {
  std::uint16_t first = 0;
  std::uint16_t end = kHashSlots;

  static SlotRange of_key(std::string_view key) {
    const std::uint16_t slot = hash_slot(key);
    return {slot, static_cast<std::uint16_t>(slot + 1)};
  }
  bool contains(std::uint16_t slot) const { return first <= slot && slot < end; }
  bool operator==(const SlotRange&) const = default;
};

/// What happens to a call whose slots belong to several shards.
enum class Split : std::uint8_t {
  Never,  ///< it fails without effect
  All,    ///< each shard gets its part, and the replies are merged
  First,  ///< only the owner of the first slot gets its part, as for a cursor
};

/// What a message touches.
struct Scope {
  SlotRange slots{};
  Split split = Split::Never;
  /// The step changes nothing, and its only effect is the reply. Such a call needs no disk write.
  bool read_only = false;
};

/// Describes a kind of agent. The functions are pure, accept any bytes, and may be empty.
struct Traits {
  /// False: all state is in checkpoints and appends, so a failover never restarts the agent.
  bool volatile_state = true;
  /// Required for sharding and for read-only calls.
  std::function<Scope(std::string_view message)> scope{};
  /// Required for Split::All and Split::First: restricts an original message to these slots.
  std::function<std::string(std::string_view message, SlotRange slots)> narrow{};
  /// Required for Split::All: combines the replies to the parts, which are in slot order.
  std::function<std::string(std::string_view message, const std::vector<std::string>& replies)>
      merge{};
};

/// A second base class for an agent that can be sharded. Called between steps.
class Shardable {
 public:
  virtual ~Shardable() = default;
  /// The state of all keys in these slots, in any number of pieces.
  virtual base::Rope export_slots(SlotRange slots) const = 0;
  /// Adds an exported piece, whose slots were empty before the first one. Like drop_slots, it makes
  /// the change durable with `effects`, as a step would.
  virtual void import_piece(std::string_view piece, Effects& effects) = 0;
  virtual void drop_slots(SlotRange slots, Effects& effects) = 0;
  /// What a move calls for each piece. Every shard has its own StepTime::elapsed, so an agent that
  /// stores such times overrides this and adds `shift` to those in the piece.
  virtual void import_shifted(std::string_view piece, base::Duration /*shift*/, Effects& effects) {
    import_piece(piece, effects);
  }
};

/// A second base class for an agent whose state is too large to keep a copy of. Its appends and
/// checkpoints are ignored: it recovers from a snapshot and the logged inputs. It must have no
/// volatile state, and must not change its state in a step that throws.
class Snapshotting {
 public:
  virtual ~Snapshotting() = default;
  /// The whole state. Start::recovered returns the first piece as the checkpoint and the others as
  /// appended values. The pieces are written in the background, so share them copy-on-write.
  virtual base::Rope snapshot() const = 0;
  /// The approximate size of a snapshot, in constant time.
  virtual std::size_t state_bytes() const = 0;
};

}  // namespace ovid::agent
