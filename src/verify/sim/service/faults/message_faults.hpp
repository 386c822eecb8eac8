#pragma once

// Plans what happens to the messages between agents in one run. Each seed enables its own subset
// of the faults, at its own rates and time scales (swarm testing).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "ovid/base/time.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::service_sim {

/// Affects the messages that are sent while it lasts.
struct MessageFault {
  enum class Kind : std::uint8_t {
    Lose,
    Hold,     ///< until the fault ends
    Delay,    ///< by `by`
    Jitter,   ///< delays each message by a time of its own, up to `by`
    Repeat,   ///< a copy arrives `by` later
    Restart,  ///< of the agent `from`
  };
  /// A fault with a trigger waits, from `at` for up to `patience`, for a step of this sort. It
  /// begins `by` after that step and hits the agent that took it. An isolation of this kind ends
  /// the one before it, so a series of them follows the leader of a protocol.
  enum class Trigger : std::uint8_t {
    None,
    Send,
    Store,
    Call,       ///< a call makes it send to an agent
    Broadcast,  ///< a message makes it send to several
    Answer,     ///< a message makes it send one, without storing anything
  };

  Kind kind = Kind::Lose;
  base::Duration at{};
  base::Duration lasting{};
  std::size_t from = 0;
  std::optional<std::size_t> to{};  ///< nullopt: all messages from and to the agent `from`
  base::Duration by{};
  std::uint64_t percent = 100;  ///< of the messages
  Trigger trigger = Trigger::None;
  base::Duration patience{};
};

struct MessageFaultOptions {
  std::vector<std::pair<std::size_t, std::size_t>> channels{};  ///< by the numbers of their agents
  base::Duration until{};
  bool unreliable = false;  ///< otherwise nothing is lost or repeated
  bool restarts = false;
};

/// In the order of their times.
std::vector<MessageFault> plan_message_faults(const MessageFaultOptions& options,
                                              std::uint64_t seed);

/// Whether the seed gives every message a fate of its own, and makes many calls.
inline bool is_turbulent(std::uint64_t seed) {
  return sim::SeededRandom(seed ^ 0x74757262).chance(1, 3);
}

/// A duration whose logarithm is about uniform. Precondition: 0 < min <= max.
base::Duration log_uniform(sim::SeededRandom& random, base::Duration min, base::Duration max);

}  // namespace ovid::service_sim
