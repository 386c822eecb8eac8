#pragma once

// The seeded distributions from which random schedulers draw their moves and their parameters.

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>

#include "verify/explore/model.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::explore {

class Random {
 public:
  explicit Random(std::uint64_t seed) : generator_(seed) {}

  std::uint64_t next() { return generator_.next(); }
  double uniform() { return static_cast<double>(generator_.next() >> 11) * 0x1p-53; }
  bool chance(double of) { return uniform() < of; }
  double log_uniform(double min, double max) { return min * std::pow(max / min, uniform()); }
  /// Returns 0 half of the time, which disables a fault, and otherwise a log-uniform rate.
  double fault_rate(double min, double max) { return chance(0.5) ? log_uniform(min, max) : 0; }
  Index below(std::size_t count) { return static_cast<Index>(generator_.below(count)); }
  auto any(const auto& items) { return items[below(items.size())]; }
  /// Returns an index with a probability proportional to its weight, or the size if all are 0.
  std::size_t weighted(std::span<const double> weights) {
    double point = std::accumulate(weights.begin(), weights.end(), 0.0) * uniform();
    std::size_t position = 0;
    while (position < weights.size() && (point -= weights[position]) >= 0) ++position;
    return position;
  }

 private:
  sim::SeededRandom generator_;
};

}  // namespace ovid::explore
