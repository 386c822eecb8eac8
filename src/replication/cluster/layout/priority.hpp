#pragma once

// How well a replica is suited to lead its group. Replicas report it to each other, and the one
// with the highest priority campaigns first.

#include <compare>
#include <cstdint>

namespace ovid::cluster {

/// The state of the workers that run an application's code on one box, from the best to the worst.
enum class WorkerState : std::uint8_t {
  Ready,
  Restarting,    ///< The process of a worker has ended, and the next one is starting.
  WithoutTasks,  ///< The task worker has yet to start for the first time, or cannot start.
  Unavailable,   ///< The same holds for the handler worker.
};

/// Compared field by field, in this order. Unless it is Ready, the other fields are zero.
struct ElectionPriority {
  enum class Readiness : std::uint8_t {
    Ineligible,  ///< it cannot lead now
    LastResort,  ///< it lags, another voter has better workers, or its box is stopping
    Ready,       ///< it can lead at once
  };

  Readiness readiness = Readiness::Ineligible;
  bool campaigning = false;  ///< or leading
  bool warm = false;         ///< it can lead without restarting the agent
  bool led_last = false;
  std::uint32_t rank = 0;  ///< below 32; highest on the first box of the group's plan

  auto operator<=>(const ElectionPriority&) const = default;
  bool is_eligible() const { return readiness != Readiness::Ineligible; }
  bool is_ready() const { return readiness == Readiness::Ready; }

  /// The number in ReplicaStatus. Boxes of 0.3.0 compare these numbers, so the order is the same.
  constexpr std::uint32_t to_wire() const {
    return static_cast<std::uint32_t>(readiness) + (campaigning ? kCampaigning : 0) +
           (warm ? kWarm : 0) + (led_last ? kLedLast : 0) + rank;
  }
  static constexpr ElectionPriority from_wire(std::uint32_t number) {
    constexpr auto kReady = static_cast<std::uint32_t>(Readiness::Ready);
    if (number < kReady) return {static_cast<Readiness>(number)};
    const std::uint32_t bits = number - kReady;
    return {Readiness::Ready, (bits & kCampaigning) != 0, (bits & kWarm) != 0,
            (bits & kLedLast) != 0, bits % kLedLast};
  }

 private:
  static constexpr std::uint32_t kCampaigning = 128;
  static constexpr std::uint32_t kWarm = 64;
  static constexpr std::uint32_t kLedLast = 32;
};

}  // namespace ovid::cluster
