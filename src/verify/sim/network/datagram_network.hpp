#pragma once

// A network without sessions, as Jepsen's Maelstrom has. Each message has a latency of its own,
// none is duplicated, and only a partition loses one, at the moment of its arrival.

#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "ovid/base/time.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::sim {

class DatagramNetwork {
 public:
  enum class Distribution : std::uint8_t { Constant, Uniform, Exponential };
  struct Latency {
    double mean_ms = 0;
    Distribution distribution = Distribution::Constant;
  };
  /// The sender and the receiver.
  using Path = std::pair<std::size_t, std::size_t>;

  DatagramNetwork(Latency latency, std::uint64_t seed)
      : latency_(latency), seed_(seed), random_(seed) {}

  /// What a path takes even without latency, so that time passes in an exchange. It is constant, so
  /// only a random latency reorders the messages of one path.
  base::Duration transit_time(Path path) const {
    return SeededRandom(seed_ + (path.first << 32) + path.second)
        .between(std::chrono::microseconds(50), std::chrono::microseconds(200));
  }

  base::Duration draw_latency() {
    const double uniform = static_cast<double>(random_.next() >> 11) * 0x1p-53;
    double factor = 1;
    if (latency_.distribution == Distribution::Uniform) factor = 2 * uniform;
    if (latency_.distribution == Distribution::Exponential) factor = -std::log1p(-uniform);
    return std::chrono::microseconds(static_cast<std::int64_t>(latency_.mean_ms * factor * 1000));
  }

  /// Partitions may overlap.
  void cut(const std::vector<Path>& paths) { cut_.insert(paths.begin(), paths.end()); }
  void heal(const std::vector<Path>& paths) {
    for (const Path& each : paths) cut_.extract(each);
  }
  bool loses(Path path) const { return cut_.contains(path); }

 private:
  const Latency latency_;
  const std::uint64_t seed_;
  SeededRandom random_;
  std::multiset<Path> cut_;
};

}  // namespace ovid::sim
